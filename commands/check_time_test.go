package commands

import (
	"strings"
	"testing"
	"time"

	"hb/core/control"
)

func TestCheckWarnsOfWrongClocksAndWhatTheyLeft(t *testing.T) {
	now, id := time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC), "1"
	future := now.AddDate(0, 0, 20)
	for want, change := range map[string]func(*vitals){
		"": func(v *vitals) {
			v.schedules = []control.Schedule{{Name: "rewound", Last: &future, Next: []time.Time{now}}}
		},
		"wrong clocks: b is 2m behind": func(v *vitals) { v.clocks = []control.WrongClock{{Name: "b", Ahead: -120}} },
		"tick (next due 2026-03-22": func(v *vitals) {
			v.schedules = []control.Schedule{{Name: "tick", Last: &future, Next: []time.Time{future}}}
		},
		"hb resume --cluster": func(v *vitals) { v.status.Paused = true },
	} {
		v := &vitals{now: now, led: true, disk: -1, status: &control.Status{Cluster: control.Cluster{ID: &id}}, members: &control.Members{}}
		change(v)
		if got := v.judge(defaultLimits()); (got.Code == int(warning)) != (want != "") || !strings.Contains(got.Summary, want) {
			t.Errorf("want %q, got %s: %s", want, got.Status, got.Summary)
		}
	}
}
