package ledger

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// ofGroup is a schedule that is applied with others.
func ofGroup(name, group, command string) *wire.Schedule {
	sc := schedule(name, spec(command))
	sc.Group = group
	return sc
}

func TestAScheduleStaysInItsGroupUntilThatLetsItGo(t *testing.T) {
	b := newBook(t)
	b.features = core.FeaturesNow
	first := b.scheduled(ofGroup("backup", "nightly", "tar"))
	for _, c := range []struct {
		sc      *wire.Schedule
		changes string
		code    core.Code
	}{
		{ofGroup("backup", "nightly", "tar"), ScheduleSame, 0},
		{ofGroup("backup", "", "tar"), ScheduleSame, 0},
		{ofGroup("backup", "nightly", "rsync"), ScheduleReplaced, 0},
		{ofGroup("report", "nightly", "rsync"), ScheduleAdded, 0},
		{ofGroup("backup", "weekly", "tar"), "", core.CodeBadInput},
	} {
		changes, refused := b.Changes(setSchedule(c.sc, true).GetSetSchedule())
		if changes != c.changes || core.Code(refused.GetCode()) != c.code {
			t.Errorf("%v changes %q, and is refused by %v", c.sc, changes, refused)
		}
	}
	b.yes(setSchedule(ofGroup("backup", "", "tar"), true))
	if now, _ := b.Schedule("backup"); !proto.Equal(now, first) {
		t.Errorf("the same definition makes %v of %v", now, first)
	}
	b.yes(setSchedule(ofGroup("backup", "", "rsync"), true)) // by hand
	if now, _ := b.Schedule("backup"); now.Group != "nightly" || now.Spec.Name != "rsync" {
		t.Errorf("what was replaced by hand is %v", now)
	}
	b.no(core.CodeBadInput, setSchedule(ofGroup("backup", "weekly", "tar"), true))
}

func TestAScheduleThatWasThereJoinsAGroupAsItIs(t *testing.T) {
	b := newBook(t)
	b.features = core.FeaturesNow
	first := b.scheduled(schedule("backup", spec("tar")))
	joins := setSchedule(ofGroup("backup", "nightly", "tar"), false)
	if changes, _ := b.Changes(joins.GetSetSchedule()); changes != ScheduleJoined {
		t.Errorf("it changes %q", changes)
	}
	b.yes(joins)
	now, _ := b.Schedule("backup")
	if now.Group != "nightly" || now.Order != first.Order || now.LastNanos != first.LastNanos {
		t.Errorf("it became %v", now)
	}
}

func TestWhatNotAllMembersKnowOfSchedulesIsRefused(t *testing.T) {
	b := newBook(t)
	b.features = core.FeaturesWithin - 1
	b.no(core.CodeBusy, setSchedule(ofGroup("backup", "nightly", "tar"), false))
	bounded := schedule("backup", spec("tar"))
	bounded.WithinNanos = 60e9
	b.no(core.CodeBusy, setSchedule(bounded, false))
	b.features = core.FeaturesNow
	b.yes(setSchedule(bounded, false))
	bounded.CatchUp = CatchUpSkip
	b.no(core.CodeBadInput, setSchedule(bounded, true))
}

func TestAScheduleKeepsItsOriginUntilAnotherReplacesIt(t *testing.T) {
	from := func(origin, command string) *wire.Command {
		sc := schedule("backup", spec(command))
		sc.Origin = origin
		return setSchedule(sc, true)
	}
	beginsAt(t, 16, "a schedule has an origin", func(b *book) bool { return b.accepts(from("web1", "tar")) })
	b := bookAt(t, core.FeaturesNow)
	for _, step := range []struct{ origin, command, want string }{
		{"web1", "tar", "web1"},
		{"web2", "tar", "web1"},
		{"", "rsync", "web1"},
		{"web2", "tar", "web2"},
	} {
		b.yes(from(step.origin, step.command))
		if sc, _ := b.Schedule("backup"); sc.Origin != step.want {
			t.Errorf("after %s from %q: got the origin %q, want %q", step.command, step.origin, sc.Origin, step.want)
		}
	}
	b.no(core.CodeBadInput, from(strings.Repeat("x", MaxOrigin+1), "tar"))
}
