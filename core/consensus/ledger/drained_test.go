package ledger

import (
	"slices"
	"testing"

	"hb/core"
)

func TestADrainAndItsEndAreEventsAndSchedulesWaitForThem(t *testing.T) {
	b := chained(t)
	b.onEvent("quiet", Drained)
	b.onEvent("busy", Resumed)
	fired := func(name string) uint64 {
		sc, _ := b.Schedule(name)
		return sc.Fired
	}
	b.yes(drainOf(1, false)) // as it is
	if fired("busy") != 0 {
		t.Error("who was not drained is resumed")
	}
	o := b.yes(drainOf(1, true))
	if !slices.Contains(o.Events, Event{Drained, "web1", ""}) {
		t.Errorf("a drain is told as %v", o.Events)
	}
	env := b.lastOf("quiet").Spec.Env
	if !slices.Contains(env, EnvEventKind+"=drained") || !slices.Contains(env, EnvEventSubject+"=web1") {
		t.Errorf("the task learns %q", env)
	}
	b.yes(drain(1, true, true)) // the same drain still
	b.yes(drainOf(1, false))
	if fired("quiet") != 1 || fired("busy") != 1 {
		t.Errorf("made are %d and %d tasks", fired("quiet"), fired("busy"))
	}
}

func TestOlderMembersGetNoScheduleForDrains(t *testing.T) {
	b := newBook(t)
	b.features = core.FeaturesDrainEvents - 1
	sc := schedule("quiet", spec("quiet"))
	sc.Cron, sc.Event = "", Drained
	b.no(core.CodeBusy, setSchedule(sc, false))
}
