package check

import (
	"fmt"
	"strings"
	"testing"

	"hb/core/api"
)

func TestManyProblemsLeaveRoomForTheFigures(t *testing.T) {
	v := vital()
	for i := range 1000 {
		v.Schedules = append(v.Schedules, api.Schedule{Name: fmt.Sprint("dump-", i), Ended: &api.ScheduleEnd{Task: fmt.Sprint(i), Status: api.Failed}})
	}
	s := v.check(DefaultLimits())
	if !strings.Contains(s.Line(), "and 999 more") {
		t.Errorf("the schedules are not summed up: %.300s", s.Line())
	}
	if remedy := s.Problems[0].Remedy[0]; !strings.Contains(remedy, "hb logs dump-0") {
		t.Errorf("the remedy names no schedule: %s", remedy)
	}
	for i := range 1000 {
		s.add(Critical, fmt.Sprint("nobody holds the lock ü", i), nil)
	}
	if line := s.Line(); len(line) > 8<<10 || !strings.Contains(line, "3 of 3 members alive, leader b | ") || !strings.Contains(line, " failed=1000;") {
		t.Errorf("the line has %d bytes, and ends with %s", len(line), line[len(line)-600:])
	}
}
