package check

import (
	"fmt"
	"strings"
	"testing"

	"hb/core/api"
)

func TestManyProblemsLeaveRoomForTheFigures(t *testing.T) {
	v := &Facts{status: &api.Status{Members: 3, MembersAlive: 3}, members: &api.Members{}}
	for i := range 1000 {
		v.schedules = append(v.schedules, api.Schedule{Name: fmt.Sprint("dump-", i), Ended: &api.ScheduleEnd{Task: fmt.Sprint(i), Status: api.Failed}})
	}
	s := v.Judge(DefaultLimits())
	if !strings.Contains(s.Line(), "and 988 more") {
		t.Errorf("the schedules are not summed up: %.300s", s.Line())
	}
	if remedy := v.workFindings()[0].Remedy[0]; !strings.Contains(remedy, "hb logs dump-0;") {
		t.Errorf("the remedy names no schedule: %s", remedy)
	}
	for i := range 1000 {
		s.add(Critical, fmt.Sprint("nobody holds the lock ü", i))
	}
	if line := s.Line(); len(line) > 8<<10 || !strings.Contains(line, "3 of 3 members alive | ") || !strings.Contains(line, " failed=1000;") {
		t.Errorf("the line has %d bytes, and ends with %s", len(line), line[len(line)-600:])
	}
}
