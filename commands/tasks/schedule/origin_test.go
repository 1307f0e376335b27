package schedule

import (
	"testing"

	"hb/core/api"
	"hb/core/consensus/ledger"
)

func TestWhichSchedulesAFileMayRemoveOrReplace(t *testing.T) {
	stored := func(origin, on, by string) api.Schedule {
		return api.Schedule{Name: "tar-0a0b0c", Cron: new("@daily"), Origin: origin, By: &by, Spec: api.Spec{On: on}}
	}
	for _, c := range []struct {
		name       string
		old        api.Schedule
		origin, on string // of the file, which is applied on b
		refused    bool
	}{
		{"the same origin", stored("b", "b", "root@a"), "b", "", false},
		{"another origin", stored("a", "a", "root@b"), "b", "b", true},
		{"another origin with the same machine", stored("a", "c", "root@b"), "b", "c", true},
		{"another origin without machines", stored("a", "", "root@b"), "b", "", true},
		{"a file without an origin", stored("a", "a", "root@b"), "", "a", true},
		{"no origin, and the same machine", stored("", "c", "root@a"), "b", "c", false},
		{"no origin, and the file's own machine", stored("", "b", "root@a"), "b", "", false},
		{"no origin, and another machine", stored("", "a", "root@b"), "b", "b", true},
		{"no origin, and no machine", stored("", "", "root@b"), "b", "b", true},
		{"no machines, and applied here", stored("", "", "root@b"), "laptop", "", false},
		{"no machines, and applied at the origin", stored("", "", "root@a"), "a", "", false},
		{"no machines, and applied elsewhere", stored("", "", "root@a"), "b", "", true},
		{"no origins", stored("", "", "root@a"), "", "b", false},
	} {
		for _, change := range []string{removed, ledger.ScheduleReplaced} {
			file := &File{name: "file", group: "root", origin: c.origin}
			wanted := map[string]*api.NewSchedule{"rsync-010203": {Cron: "@hourly", Spec: api.Spec{On: c.on}}}
			err := file.checkOrigins([]api.ScheduleChange{{Change: change, Schedule: c.old}}, wanted, []api.Schedule{c.old}, "b")
			if refused := err != nil; refused != c.refused {
				t.Errorf("%s, %s: got %v, want a refusal: %t", c.name, change, err, c.refused)
			}
		}
	}
}

func TestAFileWrittenByHandRemovesTheLastJobOfAMachine(t *testing.T) {
	old := api.Schedule{Name: "tar-0a0b0c", Spec: api.Spec{On: "a"}}
	wanted := map[string]*api.NewSchedule{"backup": {Spec: api.Spec{On: "b"}}}
	file := &File{group: "nightly"}
	if err := file.checkOrigins([]api.ScheduleChange{{Change: removed, Schedule: old}}, wanted, []api.Schedule{old}, "b"); err != nil {
		t.Errorf("got %v, want no refusal", err)
	}
}
