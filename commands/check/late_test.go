package check

import (
	"strings"
	"testing"

	"hb/core"
	"hb/core/api"
)

func TestLateAndMissedRunsAreWarnedOf(t *testing.T) {
	retried := api.Schedule{
		Name: "backup", SkippedSince: 1, Task: new("t1"), Ended: &api.ScheduleEnd{Task: "t2", Status: api.Succeeded},
		Runs: []api.ScheduleRun{{Task: "t1"}, {Task: "t2"}},
	}
	for want, change := range map[string]func(*Facts){
		"HB WARNING - schedules that wait for a slot: backup;":        func(v *Facts) { v.late = []string{"backup"} },
		"HB WARNING - schedules whose last task failed: backup (no s": func(v *Facts) { v.schedules = []api.Schedule{{Name: "backup", Failing: true}} },
		"HB OK": func(v *Facts) { v.schedules = []api.Schedule{retried} },
	} {
		v := vital()
		v.status.Features.Cluster = int(core.FeaturesNow)
		change(v)
		if got := v.Judge(DefaultLimits()).Line(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
