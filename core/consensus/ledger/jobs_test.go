package ledger

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// runByHand runs a schedule's task to its end, and returns the kinds of its schedule's events.
func (b *book) runByHand(name string, n byte, r *wire.Result) (kinds []string) {
	b.Helper()
	b.yes(fireByHand(name, n))
	for _, ev := range b.runs(b.lastOf(name), r).Events {
		if ev.Subject == name {
			kinds = append(kinds, ev.Kind)
		}
	}
	return kinds
}

func TestAScheduleKeepsItsLastRuns(t *testing.T) {
	b := chained(t)
	b.yes(setSchedule(schedule("backup", spec("sh")), false))
	for n := range byte(KeepRuns + 2) {
		b.runByHand("backup", n+1, &wire.Result{Exit: int32(n), StartedNanos: 5, EndedNanos: 5 + int64(n)})
	}
	b.yes(setSchedule(schedule("backup", spec("other")), true))
	sc, _ := b.Schedule("backup")
	if len(sc.Runs) != KeepRuns {
		t.Fatalf("%d runs are kept", len(sc.Runs))
	}
	if r := sc.Runs[0]; r.Exit != 2 || r.TookNanos != 2 || r.Member != "web1" || r.Status != Failed || core.TaskID(r.Task) != tid(3) {
		t.Errorf("the oldest is %v", r)
	}
}

func TestOneScheduleHearsOfEveryJob(t *testing.T) {
	b := chained(t)
	b.yes(setSchedule(schedule("backup", spec("sh")), false))
	b.onEvent("page", "failed:*")
	b.onEvent("relief", "recovered:*")
	for n, step := range []struct {
		exit         int32
		events       string
		page, relief uint64
	}{{0, "", 0, 0}, {3, ScheduleFailed, 1, 0}, {3, "", 2, 0}, {0, ScheduleRecovered, 2, 1}, {0, "", 2, 1}} {
		if got := strings.Join(b.runByHand("backup", byte(n+1), exit(step.exit)), " "); got != step.events {
			t.Errorf("run %d: events %q, want %q", n, got, step.events)
		}
		b.wantCounts("page", step.page, 0)
		b.wantCounts("relief", step.relief, 0)
	}
	if env := b.lastOf("page").Spec.Env; !slices.Contains(env, "HB_EVENT_NAME=backup") {
		t.Errorf("the pager is told %q", env)
	}
	b.runs(b.lastOf("page"), exit(1)) // not its own failure
	b.yes(submit(50, spec("typo")))   // and no command that somebody typed
	b.runs(b.task(50), exit(127))
	b.wantCounts("page", 2, 0)
}

func TestAScheduleIsOverdueOnceUntilItSucceeds(t *testing.T) {
	b := chained(t)
	sc := schedule("backup", spec("sh"))
	sc.OverdueAfterNanos = int64(time.Hour)
	b.yes(setSchedule(sc, false))
	b.onEvent("page", "overdue:*")
	b.onEvent("relief", "recovered:backup")
	b.yes(pauseSchedule("backup", true))
	sc, _ = b.Schedule("backup")
	at, _ := OverdueAt(sc)
	claim := func(wall int64) Outcome {
		fire := &wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "backup", Overdue: true}}}
		return b.Apply(b.Applied()+1, &wire.Entry{WallNanos: wall, Commands: []*wire.Command{fire}})[0]
	}
	if claim(at-1).Verdict == nil {
		t.Error("it is overdue too early")
	}
	if o := claim(at); o.Verdict != nil || o.Events[0] != (Event{ScheduleOverdue, "backup", "no success for 1h: it is paused"}) {
		t.Errorf("%v, %v", o.Verdict, o.Events)
	}
	if claim(at+1).Verdict == nil {
		t.Error("it is overdue twice")
	}
	b.wantCounts("page", 1, 0)
	b.runByHand("backup", 1, exit(0))
	b.wantCounts("relief", 1, 0)
}

func TestOlderMembersKeepSchedulesFromWatchingJobs(t *testing.T) {
	b := newBook(t)
	b.yes(upAt(1, "web1", 5))
	b.yes(raise(5))
	sc := schedule("backup", spec("sh"))
	b.yes(setSchedule(sc, false))
	b.runByHand("backup", 1, exit(1))
	if got, _ := b.Schedule("backup"); got.Failing || len(got.Runs) > 0 {
		t.Errorf("level 5 keeps %v", got)
	}
	sc = schedule("other", spec("sh"))
	sc.OverdueAfterNanos = 1
	if _, refused := b.Changes(&wire.SetSchedule{Schedule: sc}); refused == nil {
		t.Error("level 5 takes a time after which a schedule is overdue")
	}
}

func TestAScheduleKeepsItsStateAcrossAnUpgrade(t *testing.T) {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(raise(5))
	b.yes(setSchedule(schedule("broken", spec("sh")), false))
	b.yes(setSchedule(schedule("sound", spec("sh")), false))
	b.runByHand("broken", 1, exit(1))
	b.runByHand("sound", 2, exit(0))
	before, _ := b.Schedule("sound")
	b.yes(raise(uint32(core.FeaturesNow)))
	b.onEvent("relief", "recovered:*")
	if got := b.runByHand("broken", 3, exit(0)); !slices.Equal(got, []string{ScheduleRecovered}) {
		t.Errorf("the first success after the upgrade has the events %q", got)
	}
	b.wantCounts("relief", 1, 0)
	b.runByHand("sound", 4, exit(1))
	if sc, _ := b.Schedule("sound"); sc.SucceededNanos == 0 || sc.SucceededNanos != before.Ended.Nanos {
		t.Errorf("the last success is at %d, want %d", sc.SucceededNanos, before.Ended.Nanos)
	}
}
