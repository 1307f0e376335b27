package executor

import (
	"testing"
	"time"

	"hb/core/wire"
)

func TestAJobWithoutRoomFailsAfterTenMinutes(t *testing.T) {
	var s stalls
	line := func(id string) *wire.Grant { return &wire.Grant{Task: []byte(id), Spec: &wire.Spec{Name: "job"}} }
	for i, step := range []struct {
		minute int
		task   string
		room   bool
		fails  bool
	}{
		{0, "a", false, false},
		{9, "a", false, false},
		{10, "a", false, true},
		{10, "b", false, false}, // another member may have room for it
		{11, "b", false, true},
		{11, "c", true, false},
		{12, "b", false, false},
		{30, "b", false, false}, // it has not been here meanwhile
	} {
		if step.room {
			s.end(line(step.task))
		} else if got := s.refuse(time.Unix(int64(60*step.minute), 0), line(step.task)); got != step.fails {
			t.Errorf("step %d: fails = %v", i, got)
		}
	}
}
