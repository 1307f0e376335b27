package combine

import (
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file judges who hears of whose jobs, by the rules under WHO IS TOLD in hb-alerts(7).

// TestSchedulesHearWhomTheyMay lets users draw their jobs and events from the same few names. When all options
// are drawn, the jobs and events of different users seldom meet.
func TestSchedulesHearWhomTheyMay(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+20; seed++ {
		w := newWorld(seed, coverage{})
		if err := catch(w.playNamesakes); err != nil {
			t.Fatalf("seed %d, entry %d: %v", seed, w.state.Applied(), err)
		}
	}
}

func (w *world) playNamesakes() {
	w.foundPlain(1, 2, 3)
	for range 100 {
		w.pass(time.Second)
		w.leader.tick()
		entry := w.leader.take()
		for _, t := range w.state.OpenGrants() {
			entry = append(entry, finishCommand(t.Id, ledger.OpenAttempt(t).Fence, &wire.Result{Exit: int32(w.Rand.IntN(2))}))
		}
		w.apply(append(entry, w.drawNamesakeRequest())...)
	}
}

// drawNamesakeRequest draws a task, a schedule or a run by hand. Its names and its program are all names of schedules.
func (w *world) drawNamesakeRequest() *wire.Command {
	user := OneOf(w.Generator, w.Users...)
	spec := &wire.Spec{Name: w.ScheduleName(), By: user, Admin: user == "root", OwnersOnly: w.Chance(70)}
	spec.Argv = []string{"/bin/" + OneOf(w.Generator, spec.Name, w.ScheduleName())}
	switch w.Rand.IntN(4) {
	case 0:
		event := OneOf(w.Generator, "failed:", "succeeded:") + OneOf(w.Generator, "*", w.ScheduleName())
		c := setCommand(&wire.Schedule{Name: w.ScheduleName(), Event: event, Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, Spec: spec})
		c.GetSetSchedule().Replace = true
		return by(user, false, c)
	case 1:
		return by("root", false, &wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: w.ScheduleName(), Task: w.newID()}}})
	}
	return by(user, false, submitCommand(&wire.Submit{Task: w.newID(), Spec: spec, NameGiven: w.Chance(30)}))
}

// checkAudience checks the events of jobs that one command has caused.
func (r *referee) checkAudience(s *ledger.State, o *ledger.Outcome) {
	for _, t := range changedBy(o) {
		if t.N > 0 {
			continue
		}
		if t.Order == uint64(o.Fence) && t.Cause != 0 && t.Schedule != "" {
			r.checkMayHear(s, t)
		}
		if t.Final == uint64(o.Fence) && t.Status == ledger.Failed {
			r.checkAdministratorsHear(s, t)
		}
	}
}

// unchanged returns a schedule as it was before the entry and as it is now, or nil if it was added, replaced or removed.
func (r *referee) unchanged(s *ledger.State, name string) (before, now *wire.Schedule) {
	now, _ = s.Schedule(name)
	for _, sc := range r.schedules {
		if sc.Name == name && sc.Order == now.GetOrder() {
			return sc, now
		}
	}
	return nil, nil
}

// lastVariable returns the value that a task's command sees.
func lastVariable(t *wire.Task, name string) (value string) {
	for _, v := range t.Spec.Env {
		if rest, ok := strings.CutPrefix(v, name+"="); ok {
			value = rest
		}
	}
	return value
}

// checkMayHear checks that the schedule of a new run was entitled to the event that has made the run.
func (r *referee) checkMayHear(s *ledger.State, run *wire.Task) {
	id, err := core.ParseTaskID(lastVariable(run, "HB_EVENT_SUBJECT"))
	job, known := s.Task(id)
	sc, _ := r.unchanged(s, run.Schedule)
	if err != nil || !known || sc == nil {
		return
	}
	kind, list, _ := strings.Cut(sc.Event, ":")
	// The other events may tell of an earlier run, under the rules that held at that time.
	if kind != "failed" && kind != "succeeded" {
		return
	}
	names := strings.Split(list, ",")
	bySchedule := job.Schedule != "" && (slices.Contains(names, "*") || slices.Contains(names, job.Schedule))
	byCommand := !bySchedule && len(job.Spec.Argv) > 0
	apart := job.Spec.By != sc.Spec.By && (job.Spec.OwnersOnly || sc.Spec.OwnersOnly)
	oversees := sc.Spec.By == "root" && kind == "failed" && !byCommand
	if apart && !oversees {
		failf("the schedule %s of %s has heard %s of task %s, which is from %s", sc.Name, sc.Spec.By, kind, ledger.Name(job), job.Spec.By)
	}
	namesake, _ := r.unchanged(s, job.Spec.Name)
	if !byCommand || namesake.GetSpec().GetBy() != "root" {
		return
	}
	derived := job.Spec.Name == path.Base(job.Spec.Argv[0]) && !job.NameGiven
	if derived || sc.Spec.By == "root" && job.Spec.By != "root" {
		failf("task %s of %s has posed as the schedule %s towards %s", ledger.Name(job), job.Spec.By, namesake.Name, sc.Name)
	}
}

// isAlarm reports whether a run tells of the state of a job. If such a run is a repetition, its failure fires nothing.
func isAlarm(run *wire.Task) bool {
	return slices.Contains([]string{"failing", "overdue", "recovered"}, lastVariable(run, "HB_EVENT_KIND"))
}

// checkAdministratorsHear checks that each of root's schedules for failed:* has answered the failure of a scheduled run.
func (r *referee) checkAdministratorsHear(s *ledger.State, run *wire.Task) {
	if run.Schedule == "" || run.Alarmed || isAlarm(run) {
		return
	}
	for _, sc := range r.schedules {
		before, now := r.unchanged(s, sc.Name)
		if before.GetEvent() != "failed:*" || sc.Spec.By != "root" || sc.Name == run.Schedule {
			continue
		}
		if !before.Paused && !now.Paused && now.Fired+now.Skipped == before.Fired+before.Skipped {
			failf("root's schedule %s has not heard that task %s of %s has failed", sc.Name, ledger.Name(run), run.Spec.By)
		}
	}
}
