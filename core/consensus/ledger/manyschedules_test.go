package ledger

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core/wire"
)

// renaming drops the schedules from-0 to from-(n-1), and sets m schedules to-N.
func renaming(from string, n int, to string, m int) *wire.Command {
	c := &wire.ChangeSchedules{}
	for i := range n {
		c.Drop = append(c.Drop, fmt.Sprint(from, "-", i))
	}
	for i := range m {
		c.Set = append(c.Set, &wire.SetSchedule{Schedule: schedule(fmt.Sprint(to, "-", i), spec("true"))})
	}
	return &wire.Command{User: "alice", Body: &wire.Command_ChangeSchedules{ChangeSchedules: c}}
}

func TestSchedulesChangeAllOrNotAtAll(t *testing.T) {
	b := newBook(t)
	b.yes(renaming("none", 2, "old", MaxSchedules))
	before := b.Schedules()

	invalid := renaming("old", 2, "new", 2)
	invalid.GetChangeSchedules().Set[1].Schedule.Overlap = "sometimes"
	foreign := renaming("old", 1, "new", 1)
	foreign.OwnersOnly = true
	for want, c := range map[string]*wire.Command{
		"this would make 1400 schedules": renaming("old", 200, "new", 600), "sometimes": invalid, "belongs to": foreign,
	} {
		judged := JudgeChanges(b.State, c)
		o := b.Apply(b.Applied()+1, &wire.Entry{WallNanos: b.now, Commands: []*wire.Command{c}})[0]
		if !strings.Contains(judged.GetMessage(), want) || o.Verdict.GetMessage() != judged.GetMessage() {
			t.Errorf("judged %v, applied %v, want %q", judged, o.Verdict, want)
		}
		if !slices.Equal(b.Schedules(), before) || len(o.Events) > 0 {
			t.Fatalf("%s: a refused command has changed schedules, or caused the events %v", want, o.Events)
		}
	}

	all := renaming("old", MaxSchedules, "new", MaxSchedules)
	if v := JudgeChanges(b.State, all); v != nil || !slices.Equal(b.Schedules(), before) {
		t.Fatalf("judging a valid command: %v, or it has changed schedules", v)
	}
	o := b.yes(all)
	if _, left := b.Schedule("old-7"); left || len(b.Schedules()) != MaxSchedules || len(o.Events) != 2*MaxSchedules {
		t.Errorf("old-7 is left: %v; %d schedules, %d events", left, len(b.Schedules()), len(o.Events))
	}
}
