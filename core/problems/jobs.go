package problems

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/tasks/dispatch"
)

// LongWait is how long a task may be queued before hb asks why.
const LongWait = dispatch.LongWait

// waiting reports queued tasks, unless they merely wait for their turn in a batch.
func (j *judge) waiting() {
	for _, t := range j.Waiting {
		var p *problem
		why, name, since := text(t.Waiting), cmp.Or(text(t.Schedule), t.Name), *t.Submitted
		if name == "" || strings.ContainsAny(name, "\" \t\n") {
			name = strconv.Quote(name)
		}
		if t.NotBefore != nil && t.NotBefore.After(since) { // its delay is no wait
			since = *t.NotBefore
		}
		held := false // a holder that has not started waits for its own turn
		if h := t.Holder; h != nil && len(h.Attempts) > 0 {
			started := h.Attempts[len(h.Attempts)-1].Started
			if held = started != nil; held && started.After(since) {
				since = *started
			}
		}
		switch waited := j.Now.Sub(since); {
		case t.NotBefore != nil && waited < LongWait:
			continue
		case t.WaitingCause == core.CauseNoMember:
			p = j.unplaced(t.Task, name)
		case held && waited >= LongWait:
			p = j.add("key-wait", t.ID, "%s (%s) waits for the key %s", name, t.ID, text(t.Exclusive)).explains("holder "+t.Holder.ID).
				fix("if the holder hangs: hb task cancel %s", t.Holder.ID)
			if waited < time.Hour {
				p.Severity = api.Note
			}
		case t.WaitingCause == core.CauseAtMost && waited >= time.Hour:
			p = j.add("key-wait", t.ID, "%s (%s) waits for a key", name, t.ID).fix("see what holds it: hb tasks --status running")
			p.Severity = api.Note
		case t.Schedule != nil && t.WaitingCause == core.CauseNoSlot && !j.explained["wait of "+name]:
			p = j.add("schedule-late", name, "schedule %s waits for a slot for task %s", name, t.ID)
		case t.WaitingCause == core.CauseNoMemory && t.Schedule == nil:
			p = j.add("memory-wait", t.ID, "%s (%s) waits for memory", name, t.ID).explains("memory")
		case t.WaitingCause == core.CauseNoMemory && !j.explained["wait of "+name]:
			p = j.add("schedule-late", name, "schedule %s waits for memory for task %s", name, t.ID)
		default:
			continue
		}
		p.because("%s", why).Since = &since
		if t.Schedule != nil && p.Severity != api.Note {
			j.explained["wait of "+name] = true
			j.explained["schedule "+name] = true
			if slices.ContainsFunc(j.Schedules, func(s api.Schedule) bool { return s.Name == name && s.Overdue }) {
				p.What += " and is overdue"
			}
		}
	}
}

// unplaced reports a task that no member may run, with a remedy for the first member that could.
func (j *judge) unplaced(t *api.Task, name string) *problem {
	p := j.add("task-unplaced", t.ID, "%s (%s) cannot start", name, t.ID)
	if i := slices.IndexFunc(t.Candidates, func(c api.Candidate) bool { return c.Obstacle == core.CauseDrained }); i >= 0 {
		p.fix("let %s take tasks again: hb resume %[1]s", t.Candidates[i].Node)
	} else if i := slices.IndexFunc(t.Candidates, func(c api.Candidate) bool { return c.Obstacle == core.CauseDown }); i >= 0 {
		p.fix("%s", j.start(t.Candidates[i].Node))
	} else {
		p.fix("see what keeps it from each member: hb task show %s", t.ID)
	}
	return p.fix("if it is not needed: hb task cancel %s", t.ID)
}

// services reports the remaining problems of jobs.
func (j *judge) services() {
	if j.Status.Paused {
		j.add("paused", "", "no task starts since the restore, until hb resume --cluster")
	}
	for _, f := range j.Failing {
		p := j.add(f.Kind, f.Task, "%s", f.What).fix("see its attempts: hb task show %s", f.Task)
		if f.Unproven {
			p.Severity, p.Subject = api.Note, f.Node
		} else if f.Kind == "member-fails" {
			p.fix("keep tasks away from it: hb drain %s", f.Node).Subject = f.Node
		}
	}
	for _, m := range j.Members {
		if m.StoppedRun != "" {
			j.add("run-stopped", m.Name, "the rolling run %s has stopped at %s", m.StoppedRun, m.Name).
				fix("once %s is in order: hb resume %[1]s", m.Name).fix("see why it stopped: hb task show %s", m.StoppedRun)
		}
	}
	j.vacantLocks()
	for _, m := range j.Status.StateMachines {
		if m.Warning != "" {
			j.add("state-machine", m.Name, "state machine %s: %s", m.Name, m.Warning)
		}
	}
	if j.Partial {
		j.add("jobs-unchecked", "", "not all tasks and machines were checked, because the leader did not answer in time")
	}
}
