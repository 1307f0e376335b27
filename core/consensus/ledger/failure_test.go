package ledger

import (
	"fmt"
	"testing"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// database returns the row of member 2, which has the tag role=db.
func database() *wire.Row {
	r := row(2, 1)
	r.Tags, r.Features = map[string]string{"role": "db"}, uint32(core.FeaturesNow)
	return r
}

// downDatabase adds that member to the directory, as down.
func (b *book) downDatabase() {
	b.Helper()
	b.yes(up(database()))
	b.yes(down(Crash, 2, 1))
}

func onDatabases(command string) *wire.Spec {
	s := spec(command)
	s.All, s.Where = true, []string{"role=db"}
	return s
}

// bookAt returns a book at a feature level, whose members are 1 and the database.
func bookAt(t *testing.T, level core.Features) *book {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(up(database()))
	b.yes(raise(uint32(level)))
	return b
}

// reload replaces the ledger by what its bytes give.
func (b *book) reload() {
	b.Helper()
	s, err := Decode(b.Encode())
	if err != nil {
		b.Fatal(err)
	}
	s.bounds = b.bounds
	b.State = s
}

// The tasks that one event makes share their position in the log. Their hooks must not.
func TestTasksOfOneEventThatFailTogetherEachGetTheirHook(t *testing.T) {
	for _, level := range []core.Features{core.FeaturesTaskEvents, core.FeaturesNow} {
		b := bookAt(t, level)
		for i := range 3 {
			s := onDatabases("failover")
			s.OnFailure = "page"
			sc := schedule(fmt.Sprint("s", i), s)
			sc.Cron, sc.Event = "", "agreed-down"
			b.scheduled(sc)
		}
		b.yes(down(Crash, 2, 1))
		b.reload()
		if got := len(b.QueuedTasks()); got != 3 {
			t.Errorf("level %d: %d hooks wait, want 3", level, got)
		}
	}
}

func TestARestoreGivesEachTaskOfOneEventItsHook(t *testing.T) {
	b := bookAt(t, core.FeaturesNow)
	for i := range 2 {
		s := spec("once")
		s.Once, s.OnFailure = true, "page"
		sc := schedule(fmt.Sprint("s", i), s)
		sc.Cron, sc.Event = "", "agreed-down"
		b.scheduled(sc)
	}
	b.yes(down(Crash, 2, 1))
	b.Begin(b.epoch.Next(1), b.applied+100, 1, 7)
	b.EndMayHaveRun(b.now)
	b.reload()
	if got := len(b.QueuedTasks()); got != 2 {
		t.Errorf("%d hooks wait, want 2", got)
	}
}

func TestAScheduleForAllOfNoMembersIsMissed(t *testing.T) {
	b := bookAt(t, core.FeaturesNow)
	sc := b.scheduled(schedule("backup", onDatabases("backup")))
	b.onEvent("prune", "succeeded:backup")
	b.onEvent("page", "failed:backup")
	b.yes(forget(2, 1, true))
	b.yes(fireAt(sc, b.now))
	b.wantCounts("prune", 0, 0)
	b.wantCounts("page", 1, 0)
	if sc := b.wantCounts("backup", 0, 1); !jobstate.IsFailing(StateOf(sc)) {
		t.Errorf("the schedule is not failing: %v", sc)
	}
	b.no(core.CodeNo, fireByHand("backup", 1))
}

func TestATaskForAllMembersFailsIfItRunsOnNone(t *testing.T) {
	for name, lose := range map[string]*wire.Command{"forgotten": forget(2, 1, true), "down": down(Crash, 2, 1), "drained": drain(2, true, false)} {
		for level, want := range map[core.Features]string{core.FeaturesMustRun - 1: Succeeded, core.FeaturesMustRun: Failed} {
			b := bookAt(t, level)
			b.yes(submit(1, spec("first")))
			s := onDatabases("backup")
			s.SkipDown, s.After = true, after(1).After
			b.yes(submit(2, s))
			b.yes(lose)
			b.runs(b.task(1), exit(0))
			if got := b.task(2).Status; got != want {
				t.Errorf("level %d, its only member %s: the task has %s, want %s", level, name, got, want)
			}
		}
	}
}
