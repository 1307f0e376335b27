package node

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/node/tasks"
	"hb/core/node/work"
	"hb/core/wire"
)

// Whoever looks after something has happened sees the worst of each minute, not only what
// was when the minute ended.
func TestANodeRemembersTheLoadOfTheLastHour(t *testing.T) {
	const minutesKept = 60
	s := found(t)
	s.one(tasks.Submit{Task: someTask, Spec: &wire.Spec{Name: "sleep", Argv: []string{"sleep", "inf"}}})
	began := s.n.view.Wall()
	for minute := range minutesKept + 5 {
		s.tell(Measured{Load: core.Load{Stress: uint16(100 + minute)}})
		s.pass(30 * time.Second)
		s.tell(Measured{Load: core.Load{Stress: 7}})
		s.pass(30 * time.Second)
	}
	minutes := s.one(work.GetLoad{}).(work.LoadView).Minutes
	if len(minutes) != minutesKept {
		t.Fatalf("%d minutes are kept, want %d", len(minutes), minutesKept)
	}
	for i, minute := range minutes {
		if i > 0 && minute.Wall-minutes[i-1].Wall < int64(time.Minute) {
			t.Errorf("minute %d ends %v after the one before", i, time.Duration(minute.Wall-minutes[i-1].Wall))
		}
		if len(minute.Members) != 1 || minute.Members[0].ID != s.n.ID() || minute.Members[0].Stress < 100 || minute.Members[0].Running != 1 {
			t.Errorf("minute %d: %+v", i, minute)
		}
	}
	if ago := time.Duration(s.n.view.Wall() - minutes[0].Wall); ago > (minutesKept+1)*time.Minute || minutes[0].Wall < began {
		t.Errorf("the oldest is of %v ago", ago)
	}
}
