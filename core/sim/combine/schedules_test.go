package combine

import (
	"fmt"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// TestSchedulesFollowTheModel draws jobs and alerts that fail at random, with pauses, removals, runs by
// hand and new leaders in between. The machines stay up, so that the model can stay small.
func TestSchedulesFollowTheModel(t *testing.T) {
	seeds := uint64(max(24, *minCommands/20_000))
	if testing.Short() {
		seeds = 4
	}
	seen := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+seeds; seed++ {
		w := newWorld(seed, coverage{})
		if err := catch(func() { w.playSchedules(newModel(seen)) }); err != nil {
			t.Fatalf("seed %d, entry %d: %v", seed, w.state.Applied(), err)
		}
	}
	for _, rule := range []string{"order", "early", "repeated " + firstAlert, "repeated " + lateAlert, "repeated " + allClear} {
		if seen[rule] == 0 {
			t.Errorf("the model had nothing to check for %q", rule)
		}
	}
}

// foundPlain creates a cluster of members that run everything, at the newest level.
func (w *world) foundPlain(members ...uint64) {
	w.level, w.bounds.Open, w.counted = core.FeaturesNow, 1000, 0
	w.state = ledger.New(core.ClusterID{1}, "test")
	w.state.Shrink(w.bounds)
	w.twin = w.decode(w.state.Encode())
	var rows []*wire.Row
	var offers []*wire.Command
	for _, id := range members {
		rows = append(rows, newRow(id, fmt.Sprint("m", id)))
		offers = append(offers, w.offer(id, true))
	}
	w.apply(append([]*wire.Command{upCommand(rows...), raiseCommand(w.level)}, offers...)...)
	w.leader = newLeader(w)
}

func (w *world) playSchedules(m *model) {
	w.foundPlain(1, 2, 3)
	apply := func(commands ...*wire.Command) {
		for _, o := range w.apply(commands...) {
			if o.Verdict != nil {
				m.refused(w.Now, o.Command)
			} else {
				m.accepted(w.Now, o.Command, changedBy(&o))
			}
		}
	}
	// The name x is that of a schedule, of the runs of all jobs, and of tasks without a schedule.
	apply(w.drawAlert(firstAlert, "failing:x"), w.drawAlert(secondAlert, "failing:x,y,z"), w.drawAlert(allClear, "recovered:x,y,z"))
	apply(w.drawAlert(lateAlert, "overdue:x,y,z"))
	jobs := []*wire.Schedule{w.drawJob("x"), w.drawJob("y"), w.drawJob("z")}
	for step := range 250 {
		w.pass(OneOf(w.Generator, time.Millisecond, time.Second, 3*time.Second))
		if w.Chance(1) {
			w.leader = newLeader(w)
		}
		w.leader.tick()
		entry := w.leader.takeUnreliably()
		for _, t := range w.state.OpenGrants() {
			if w.Chance(60) {
				entry = append(entry, finishCommand(t.Id, ledger.OpenAttempt(t).Fence, &wire.Result{Exit: int32(w.Rand.IntN(2))}))
			}
		}
		apply(append(entry, w.drawJobRequest(OneOf(w.Generator, jobs...), step))...)
	}
	// The channels work again, and no job ends any more. Only the clock can send what is owed.
	for range 40 {
		w.pass(time.Minute)
		w.leader.tick()
		entry := w.leader.take()
		for _, t := range w.state.OpenGrants() {
			if isAlert(t) {
				entry = append(entry, finishCommand(t.Id, ledger.OpenAttempt(t).Fence, &wire.Result{}))
			}
		}
		apply(entry...)
	}
	m.checkAllTold()
	w.calm()
}

func setCommand(sc *wire.Schedule) *wire.Command {
	return &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}}
}

func (w *world) drawAlert(name, event string) *wire.Command {
	spec := &wire.Spec{Name: name, Argv: []string{name}, Retries: uint32(w.Rand.IntN(2))}
	return setCommand(&wire.Schedule{Name: name, Event: event, Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, Spec: spec})
}

// drawJob returns a schedule that runs whenever the value of its name is set.
func (w *world) drawJob(name string) *wire.Schedule {
	sc := &wire.Schedule{Name: name, Event: "set:" + name, CatchUp: ledger.CatchUpOnce, JitterNanos: int64(OneOf(w.Generator, 0, 20*time.Second))}
	sc.OverdueAfterNanos = int64(OneOf(w.Generator, 0, 20*time.Second, time.Minute))
	sc.Overlap = OneOf(w.Generator, ledger.OverlapQueue, ledger.OverlapQueue, ledger.OverlapSkip, ledger.OverlapAllow)
	sc.Spec = &wire.Spec{Name: "x", Argv: []string{"job"}, All: sc.Overlap != ledger.OverlapSkip && w.Chance(40)}
	if w.Chance(60) {
		sc.Spec.Retries, sc.Spec.RetryDelayNanos = 1, int64(OneOf(w.Generator, 0, 15*time.Second, 15*time.Second))
	}
	return sc
}

// drawJobRequest returns what a user may do with a job.
func (w *world) drawJobRequest(job *wire.Schedule, step int) *wire.Command {
	switch n := w.Rand.IntN(100); {
	case n < 30:
		return &wire.Command{Body: &wire.Command_SetValue{SetValue: &wire.SetValue{Key: job.Name, Value: fmt.Append(nil, step)}}}
	case n < 38:
		return &wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: job.Name, Task: w.newID()}}}
	case n < 44:
		return submitCommand(&wire.Submit{Task: w.newID(), Spec: &wire.Spec{Name: "x", Argv: []string{"job"}}})
	case n < 64:
		return &wire.Command{Body: &wire.Command_PauseSchedule{PauseSchedule: &wire.PauseSchedule{Name: job.Name, On: n < 49}}}
	case n < 66:
		return dropCommand(job.Name)
	}
	return setCommand(job)
}
