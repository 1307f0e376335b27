package check

import (
	"strings"
	"testing"
	"time"

	"hb/core/api"
)

func TestCheckWarnsOfWrongClocksAndWhatTheyLeft(t *testing.T) {
	now, id := time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC), "1"
	future := now.AddDate(0, 0, 20)
	for want, change := range map[string]func(*Facts){
		"": func(v *Facts) {
			v.schedules = []api.Schedule{{Name: "rewound", Last: &future, Next: []time.Time{now}}}
		},
		"wrong clocks: b is 2m behind": func(v *Facts) { v.clocks = []api.WrongClock{{Name: "b", Ahead: -120}} },
		"tick (next due 2026-03-22": func(v *Facts) {
			v.schedules = []api.Schedule{{Name: "tick", Last: &future, Next: []time.Time{future}}}
		},
		"hb resume --cluster": func(v *Facts) { v.status.Paused = true },
	} {
		v := &Facts{now: now, led: true, disk: -1, status: &api.Status{Cluster: api.Cluster{ID: &id}}, members: &api.Members{}}
		change(v)
		if got := v.Judge(DefaultLimits()); (got.Code == int(Warning)) != (want != "") || !strings.Contains(got.Summary, want) {
			t.Errorf("want %q, got %s: %s", want, got.Status, got.Summary)
		}
	}
}
