package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/tasks/dispatch"
	"hb/core/text/hostlist"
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
		case t.Schedule != nil && t.WaitingCause == core.CauseNoSlot && !j.explained["schedule "+name]:
			p = j.add("schedule-late", name, "schedule %s waits for a slot for task %s", name, t.ID)
		case t.WaitingCause == core.CauseNoMemory && t.Schedule == nil:
			p = j.add("memory-wait", t.ID, "%s (%s) waits for memory", name, t.ID).explains("memory")
		case t.WaitingCause == core.CauseNoMemory && !j.explained["schedule "+name]:
			p = j.add("schedule-late", name, "schedule %s waits for memory for task %s", name, t.ID)
		default:
			continue
		}
		p.because("%s", why).Since = &since
		if t.Schedule != nil && p.Severity != api.Note {
			j.explained["schedule "+name] = true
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

// HasOpenTask reports whether the last task that a schedule has submitted has yet to end.
func HasOpenTask(s *api.Schedule) bool {
	return s.Task != nil && (s.Ended == nil || s.Ended.Task != *s.Task) &&
		!slices.ContainsFunc(s.Runs, func(r api.ScheduleRun) bool { return r.Task == *s.Task })
}

func (j *judge) schedules() {
	for _, s := range j.Schedules {
		add := func(code, what string) *problem {
			if s.Overdue && code != "schedule-overdue" {
				what += " and is overdue"
			}
			return j.add(code, s.Name, "schedule %s %s", s.Name, what).explains("schedule " + s.Name)
		}
		if slices.ContainsFunc([]*time.Time{s.Last, s.Set}, func(at *time.Time) bool {
			return at != nil && at.Sub(j.Now) > time.Minute && len(s.Next) > 0 && s.Next[0].After(at.Add(-time.Minute))
		}) {
			add("schedule-future", "is not due until "+stamp(s.Next[0])).because("its last run lies in the future, so a clock is or was wrong")
		}
		if j.Status.Features.Cluster < int(core.FeaturesJobState) { // only the total is counted
			s.SkippedSince = s.Skipped
		}
		run := "run it now: hb schedule run " + s.Name
		if !s.Paused && s.SkippedSince > 0 && HasOpenTask(&s) {
			why := ""
			if i := slices.IndexFunc(j.Waiting, func(w Waiting) bool { return w.ID == *s.Task }); i >= 0 {
				why = "; it waits: " + text(j.Waiting[i].Waiting)
			}
			remedy := "if it hangs: hb task cancel " + *s.Task
			if slices.Contains(s.Delayed, *s.Task) {
				why, remedy = "; it waits for its --jitter or --retry-delay", run
			}
			add("schedule-skipped", "is skipped").because("task %s has not ended; runs skipped: %d%s", *s.Task, s.SkippedSince, why).
				fix("%s", remedy).fix("see whether it runs, or why it waits: hb task show %s", *s.Task)
		} else if !s.Paused && s.BusyOn != "" {
			add("schedule-skipped", "is skipped on "+s.BusyOn).because("task %s has not ended", s.BusyRun).
				fix("if it hangs: hb task cancel %s", s.BusyRun).fix("see whether it runs, or why it waits: hb task show %s", s.BusyRun)
		}
		if s.Overlap == "skip" && HasOpenTask(&s) && len(s.Delayed) == 0 { // hb schedule run would be refused
			run = "a run has not ended yet: hb task show " + *s.Task
		}
		switch e := s.Ended; {
		case s.Paused:
			run = "it is paused: hb schedule resume " + s.Name + " && hb schedule run " + s.Name
		case s.Failing && s.FailedRun != "":
			add("schedule-failed", "has failed").because("task %s has failed on %s, and has not ended on all machines", s.FailedRun, hostlist.Some(s.FailedOn)).
				fix("see how it has failed: hb task show %s", s.FailedRun).fix("see its output: hb logs %s", s.FailedRun)
		case s.Failing && len(s.Silent) > 0:
			add("schedule-failed", "has failed").because("task %s is on a machine that is down, and may still run there", s.Silent[0]).
				fix("see where: hb task show %s", s.Silent[0]).fix("if that machine stays away: hb task cancel %s", s.Silent[0])
		case lastEndCounts(&s):
			if s.Spec.All {
				run = "repeat it where it has failed: hb task retry --failed " + e.Task
			}
			add("schedule-failed", "has failed").because("%s", endText(e)).fix("see its output: hb logs %s", s.Name).fix("%s", run).Since = e.At
		case s.Failing:
			add("schedule-failed", "has failed").because("%s", noSuccessText(&s)).fix("%s", run)
		}
		if s.Overdue {
			p := add("schedule-overdue", "is overdue").because("no success yet").fix("%s", run)
			if s.Succeeded != nil {
				p.because("it last succeeded at %s", stamp(*s.Succeeded))
			}
		}
		if !s.Cronie && s.Cron != nil {
			j.add("schedule-days", s.Name, "schedule %s (%s) is due on other days than cron would run it", s.Name, *s.Cron).because("it was added with hb 0.1")
		}
	}
}

// lastEndCounts reports whether the last run of a schedule has a failure to report. A failed alert that is no
// longer true does not count, except in clusters that keep no history of runs.
func lastEndCounts(s *api.Schedule) bool {
	failed := s.Ended != nil && s.Ended.Status != api.Succeeded && s.Ended.Status != api.Cancelled
	return failed && (s.Failing || len(s.Runs) == 0)
}

// noSuccessText says why a schedule is failing although its last run has not failed.
func noSuccessText(s *api.Schedule) string {
	const why = "no success since a run failed or did not start"
	if s.SkippedSince == 0 || s.SkipReason == "" {
		return why
	}
	return why + "; its last run was skipped: " + s.SkipReason
}

// endText says how the last run of a schedule has failed.
func endText(e *api.ScheduleEnd) string {
	if e.Reason != "" {
		return fmt.Sprintf("task %s ended as %s: %s", e.Task, e.Status, e.Reason)
	}
	if e.Exit == 0 { // its command has not exited
		return fmt.Sprintf("task %s ended as %s", e.Task, e.Status)
	}
	return fmt.Sprintf("task %s ended as %s, exit %d", e.Task, e.Status, e.Exit)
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
		j.add("jobs-unchecked", "", "not all tasks were checked, because the leader did not answer in time")
	}
}
