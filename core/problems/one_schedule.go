package problems

import (
	"time"

	"hb/core/api"
)

// OfSchedule returns the problems that [Judge] finds in the record of one schedule, each cause before
// its consequences. It also returns the ID of the run that has failed, or "" if no run is to blame.
func OfSchedule(s *api.Schedule, now time.Time) (list []api.Problem, failedRun string) {
	j := &judge{Facts: &Facts{Now: now, Schedules: []api.Schedule{*s}}, explained: map[string]bool{}}
	j.failedCommands()
	j.schedules()
	for _, p := range j.found {
		list = append(list, p.Problem)
	}
	return list, firstFailure(s).Task
}
