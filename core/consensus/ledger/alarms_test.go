package ledger

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// watched returns a book with the schedule backup, which has a hook, and an alarm for all jobs.
func watched(t *testing.T, level core.Features, change func(*wire.Schedule)) *book {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(raise(uint32(level)))
	b.onEvent("page", "failed:*")
	sc := schedule("backup", spec("sh"))
	sc.Spec.Once, sc.Spec.OnFailure = true, "hook"
	change(sc)
	b.scheduled(sc)
	return b
}

// wantAlarms checks how often the alarm and the hook were started.
func (b *book) wantAlarms(n int) {
	b.Helper()
	got := map[string]int{}
	for _, t := range b.OpenTasks() {
		if t.Cause != 0 {
			got[t.Spec.Name]++
		}
	}
	if sc, _ := b.Schedule("backup"); got["page"] != n || got["hook"] != n || got["sh"] != 0 || jobstate.IsFailing(StateOf(sc)) != (n > 0) {
		b.Fatalf("alarms %v, failing = %t, want %d of each", got, jobstate.IsFailing(StateOf(sc)), n)
	}
}

// due lets time pass, and fires backup.
func (b *book) due(after time.Duration) {
	b.Helper()
	b.now += int64(after)
	sc, _ := b.Schedule("backup")
	b.yes(fireAt(sc, b.now))
}

func TestOnlyAPersonsCancelRaisesNoAlarm(t *testing.T) {
	for _, x := range []struct {
		level    core.Features
		byPerson bool
		alarms   int
	}{{core.FeaturesAlarms, false, 1}, {core.FeaturesAlarms, true, 0}, {core.FeaturesJobState, false, 0}} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			b := watched(t, x.level, func(*wire.Schedule) {})
			b.yes(fireByHand("backup", 1))
			fence := b.yes(assign(1, 1, 1, 1)).Fence
			if x.byPerson {
				b.yes(cancel(1))
			}
			if o := b.yes(finish(1, fence, &wire.Result{Cancelled: true})); o.Task.Status != Cancelled {
				t.Errorf("the task is %s", o.Task.Status)
			}
			b.wantAlarms(x.alarms)
		})
	}
}

func TestAScheduleWithoutAMemberRaisesOneAlarm(t *testing.T) {
	for name, x := range map[string]struct {
		change      func(*wire.Schedule)
		first, last int
	}{
		"no queue": {func(sc *wire.Schedule) { sc.Spec.NoQueue = true }, 1, 1},
		"skip":     {func(*wire.Schedule) {}, 0, 1},
		"allow":    {func(sc *wire.Schedule) { sc.Overlap = OverlapAllow }, 0, 1},
		"array":    {func(sc *wire.Schedule) { sc.Spec.Array = 2 }, 0, 1},
		"skip down": {func(sc *wire.Schedule) {
			sc.Spec.On, sc.Spec.All, sc.Spec.SkipDown, sc.Spec.Once = "", true, true, false
		}, 1, 1},
		"overdue": {func(sc *wire.Schedule) { sc.OverdueAfterNanos = int64(time.Hour) }, 0, 0},
		"is up":   {func(sc *wire.Schedule) { sc.Spec.On = "web1" }, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := watched(t, core.FeaturesAlarms, func(sc *wire.Schedule) { sc.Spec.On = "web2"; x.change(sc) })
			if name == "skip down" {
				b.yes(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{1}, Instances: []uint32{1}, Reason: Crash}}})
			}
			b.due(time.Second)
			b.due(time.Second) // it may only be restarting
			b.wantAlarms(x.first)
			for range 3 {
				b.due(time.Hour)
				b.wantAlarms(x.last)
			}
		})
	}
}

func TestAnEventsRunWithoutAMemberRaisesOneAlarm(t *testing.T) {
	b := watched(t, core.FeaturesAlarms, func(sc *wire.Schedule) { sc.Cron, sc.Event, sc.Spec.On = "", "set:k", "web2" })
	for i, want := range []int{0, 1, 1} {
		b.now += int64(time.Hour)
		b.yes(&wire.Command{Body: &wire.Command_SetValue{SetValue: set("k", fmt.Sprint(i))}})
		if sc, _ := b.Schedule("page"); int(sc.Fired) != want {
			t.Fatalf("%d alarms after %d events, want %d", sc.Fired, i+1, want)
		}
	}
}

func TestARunThatIsTooLateRaisesAnAlarmForEachOutage(t *testing.T) {
	b := watched(t, core.FeaturesAlarms, func(*wire.Schedule) {})
	missed := func() *wire.Command {
		b.now += int64(time.Hour)
		sc, _ := b.Schedule("backup")
		c := fireAt(sc, b.now-int64(time.Minute))
		c.GetFire().Missed = true
		return c
	}
	c := missed()
	b.yes(c)
	b.no(core.CodeNo, c) // from the next leader
	b.yes(missed())
	b.wantAlarms(1)
	b.wantCounts("backup", 0, 0)
	if got := b.runByHand("backup", 1, exit(0)); !slices.Contains(got, ScheduleRecovered) {
		t.Errorf("the next success has the events %q", got)
	}
	b.yes(missed())
	b.wantAlarms(2)
}

func TestAlarmsThatCannotStartDoNotChaseEachOther(t *testing.T) {
	b := watched(t, core.FeaturesAlarms, func(*wire.Schedule) {})
	for _, name := range []string{"mail", "chat"} {
		sc := schedule(name, spec(name))
		sc.Cron, sc.Event, sc.Spec.On, sc.Spec.NoQueue, sc.Spec.OnFailure = "", "failed:*", "web2", true, "other-hook"
		b.scheduled(sc)
	}
	b.runByHand("backup", 1, exit(1))
	b.wantCounts("page", 3, 0) // for backup, mail and chat
}

func TestARetryCountsOnlyForItsOwnersSchedule(t *testing.T) {
	b := watched(t, core.FeaturesAlarms, func(*wire.Schedule) {})
	b.runByHand("backup", 1, exit(1))
	for i, user := range []string{"bob", ""} {
		c := submit(byte(2+i), &wire.Spec{Name: "sh", Argv: []string{"sh"}, By: user})
		c.GetSubmit().Schedule = "backup"
		b.runs(b.yes(c).Task, exit(0))
		if sc, _ := b.Schedule("backup"); jobstate.IsFailing(StateOf(sc)) != (user == "bob") {
			t.Errorf("after a retry of %q, failing = %t", user, jobstate.IsFailing(StateOf(sc)))
		}
	}
}
