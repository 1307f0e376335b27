package schedule

import (
	"testing"

	"hb/core/api"
	"hb/core/consensus/ledger"
)

func TestDuplicates(t *testing.T) {
	job := func(name, on string, argv ...string) api.Schedule {
		return api.Schedule{Name: name, Cron: new("@daily"), Spec: api.Spec{On: on, Argv: argv}}
	}
	for _, c := range []struct {
		name, change string
		old, sc      api.Schedule
		want         bool
	}{
		{"with its user", ledger.ScheduleAdded, job("dump-aaaaaa", "", "sh"), job("root-dump-bbbbbb", ""), true},
		{"with a member", ledger.ScheduleAdded, job("dump-aaaaaa", "", "sh"), job("dump-bbbbbb", "a", "sh"), true},
		{"an equal line is gone", "replaced", job("dump-aaaaaa-2", "", "sh"), job("dump-aaaaaa", "", "sh"), true},
		{"another member", ledger.ScheduleAdded, job("dump-aaaaaa", "a", "sh"), job("dump-bbbbbb", "b", "sh"), false},
		{"another user", ledger.ScheduleAdded, job("sue-dump-aaaaaa", ""), job("root-dump-bbbbbb", ""), false},
		{"a variable has changed", "replaced", job("dump-aaaaaa", "", "sh"), job("dump-bbbbbb", "", "sh"), false},
	} {
		if got := duplicates(&api.ScheduleChange{Change: c.change, Schedule: c.sc}, &c.old); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
