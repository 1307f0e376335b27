package check

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/problems"
)

// node is what hb check looks at.
type node struct {
	problems.Facts
	disk  float64
	fault error
}

func (v *node) check(limits Limits) *Result {
	if v.fault != nil {
		return Failed(v.fault)
	}
	return (&Facts{List: problems.Judge(&v.Facts), Members: v.Members, Disk: v.disk, Now: v.Now}).Apply(limits)
}

func TestEachWarningCanBeSwitchedOff(t *testing.T) {
	for _, k := range problems.Kinds {
		v, limits := vital(), DefaultLimits()
		facts := Facts{List: &api.Problems{Status: v.Status, Problems: []api.Problem{{Code: k.Code, Severity: k.Severity}}}, Disk: -1}
		if got := facts.Apply(limits); k.Figure == "" && (got.Code == 0) != (k.Severity == api.Note) {
			t.Errorf("the %s %s is %s", k.Severity, k.Code, got.Status)
		}
		if err := limits.Set(Warning, k.Code+"="); k.Severity != api.Critical && (err != nil || facts.Apply(limits).Code != 0) {
			t.Errorf("%s stays on: %v", k.Code, err)
		}
	}
}

func TestAConsequenceWarnsIfItsCauseIsSwitchedOff(t *testing.T) {
	v, limits := vital(), DefaultLimits()
	v.Schedules, limits["failed"] = []api.Schedule{{Name: "s", Failing: true, Overdue: true}}, limit{}
	if got := v.check(limits).Line(); !strings.HasPrefix(got, "HB WARNING - schedule s is overdue; lab") {
		t.Error(got)
	}
}

func TestAnotherMachinesProblemIsAtMostAWarning(t *testing.T) {
	disk := api.Problem{Code: "disk-full", Severity: api.Warning, Machine: "c", Value: new(50.0)}
	config := api.Problem{Code: "config", Severity: api.Warning, Machine: "c"}
	worker := api.Problem{Code: "config", Severity: api.Note, Machine: "w"}
	for _, x := range []struct {
		problem           api.Problem
		warning, critical string
		want              State
	}{
		{disk, "", "", Warning},
		{disk, "disk=", "disk=", OK},
		{disk, "disk=40:", "disk=10:", OK},
		{disk, "disk=60:", "disk=10:", Warning},
		{config, "", "", Warning},
		{config, "config=", "", OK},
		{config, "", "config=0", Warning},
		{worker, "", "", OK},
		{worker, "config=0", "config=0", OK},
	} {
		limits := DefaultLimits()
		for level, word := range map[State]string{Warning: x.warning, Critical: x.critical} {
			if word == "" {
				continue
			}
			if err := limits.Set(level, word); err != nil {
				t.Fatal(err)
			}
		}
		v := vital()
		facts := Facts{List: &api.Problems{Status: v.Status, Problems: []api.Problem{x.problem}}, Disk: v.disk, Now: v.Now}
		if got := facts.Apply(limits); State(got.Code) != x.want || len(got.Problems)+len(got.Notes) != 1 {
			t.Errorf("%+v: got %+v, want %s", x, got, x.want)
		}
	}
}

func TestAnotherMembersConsequenceWarnsIfItsCauseIsAccepted(t *testing.T) {
	v := vital()
	limits := DefaultLimits()
	if err := limits.Set(Warning, "disk=500:"); err != nil {
		t.Fatal(err)
	}
	list := &api.Problems{
		Status:       v.Status,
		Problems:     []api.Problem{{Code: "disk-full", Severity: api.Warning, Machine: "c", Value: new(600.0)}},
		Consequences: []api.Problem{{Code: "disk-reserve", Severity: api.Warning, Machine: "c", What: "no files"}},
	}
	if got := (&Facts{List: list, Disk: v.disk, Now: v.Now}).Apply(limits).Line(); !strings.HasPrefix(got, "HB WARNING - no files; lab") {
		t.Errorf("got %q, want a warning of disk-reserve", got)
	}
}

// vital is a node of three, all of which live.
func vital() *node {
	id, name, leader, commit := "ab", "lab", "b", "7"
	v := &node{disk: 5000, Facts: problems.Facts{Now: time.Unix(0, 0), Status: &api.Status{
		Cluster: api.Cluster{ID: &id, Name: &name}, Leader: api.Named{Name: &leader}, Commit: &commit, Applied: &commit,
		Health: "healthy", MembersAlive: 3, Members: 3,
	}}}
	ends := v.Now.AddDate(0, 0, 60)
	v.Status.Certified = &ends
	for _, who := range []string{"a", "b", "c"} {
		v.Members = append(v.Members, api.Member{ID: who, Name: who, Status: "alive"})
		v.Status.Voters = append(v.Status.Voters, api.Named{ID: &who})
	}
	return v
}

func TestTheStateOfANodeIsOneOfNagios(t *testing.T) {
	for _, x := range []struct {
		line   string
		change func(*node)
	}{
		{"HB OK - lab: 3 of 3 members alive, leader b | alive=3;;;0;3 dead=0;0;;0 suspect=0;;;0 unreachable=0;0;;0 spare=1 stress=0;;;0;1000 lag=0;;;0 queued=0;;;0 unable=0;0;;0 certificate=60;15:;3: disk=5000MB;1024:;64:;0 drained=0;;;0 unplaced=0;0;;0 failed=0;0;;0 overdue=0;0;;0 overlapping=0;0;;0 unfit=0;0;;0", func(*node) {}},
		{"HB CRITICAL - no node answers", func(v *node) { *v = node{fault: core.Faultf(core.CodeNoNode, "no node answers")} }},
		{"HB CRITICAL - no answer in time", func(v *node) { *v = node{fault: core.Faultf(core.CodeTimeout, "no answer in time")} }},
		{"HB UNKNOWN - closed to you", func(v *node) { *v = node{fault: core.Faultf(core.CodeDenied, "closed to you")} }},
		{"HB CRITICAL - the node is in no cluster yet; ", func(v *node) { v.Status.Cluster.ID = nil }},
		{"HB CRITICAL - the node hears none of the other 2 members; lab: the state of the other members is unknown", func(v *node) { v.Status.Health = "isolated" }},
		{"HB CRITICAL - no leader: 2 are needed; ", func(v *node) { v.Status.Health, v.Status.Plight = "no-quorum", new("2 are needed") }},
		{"HB CRITICAL - no leader that a quorum confirms; lab: 3 of 3 members alive |", func(v *node) { v.Status.Health, v.Status.Leader = "no-quorum", api.Named{} }},
		{"HB WARNING - dead: b/c; ", func(v *node) { v.Members[1].Status, v.Members[1].Name = "dead", "b|c" }},
		{"HB WARNING - c runs, but gets no tasks; ", func(v *node) { v.Members[2].Agreed = new("down") }},
		{"HB WARNING - unreachable: c; ", func(v *node) { v.Members[2].Status = "unreachable" }},
		{"HB OK - ", func(v *node) { v.Members[2].Status = "suspect" }},
		{"HB WARNING - this node's certificate expires in 10.0 days; ", func(v *node) { v.Now = v.Now.AddDate(0, 0, 50) }},
		{"HB CRITICAL - this node's certificate expires in 1.0 days; ", func(v *node) { v.Now = v.Now.AddDate(0, 0, 59) }},
		{"HB WARNING - 500 MiB left for the data directory; ", func(v *node) { v.disk = 500 }},
		{"HB CRITICAL - 12 MiB left for the data directory; ", func(v *node) { v.disk = 12 }},
		{"HB WARNING - a has no user hb: useradd --system hb, and so cannot run any command, backup; lab: 3 of 3 members alive, leader b | ", func(v *node) {
			v.Status.Unable = []api.Unable{{Member: "a", Free: true, Tasks: []string{"backup"}, Why: "has no user hb: useradd --system hb"}}
		}},
		{"HB OK - ", func(v *node) { v.disk, v.Status.Certified = -1, nil }},
		{"HB OK - lab: 3 of 3 members alive, leader b, drained c | ", func(v *node) { v.Members[2].Drained = true }},
		{"HB WARNING - c takes no new tasks; ", func(v *node) { v.Members[2].Tasks.Slots = new(0) }},
		{"HB WARNING - build (t1) cannot start; ", func(v *node) {
			v.Waiting = []problems.Waiting{{Task: &api.Task{ID: "t1", Name: "build", Submitted: &v.Now, WaitingCause: core.CauseNoMember}}}
		}},
		{"HB WARNING - schedule backup has failed; ", func(v *node) {
			v.Schedules = []api.Schedule{{Name: "backup", Task: new("t1"), Ended: &api.ScheduleEnd{Task: "t1", Status: "failed"}}}
		}},
		{"HB WARNING - schedule backup is skipped; ", func(v *node) {
			v.Schedules = []api.Schedule{{Name: "backup", Skipped: 3, SkippedSince: 3, Task: new("t2"), Ended: &api.ScheduleEnd{Task: "t1", Status: "succeeded"}}}
		}},
		{"HB OK - ", func(v *node) { // it was skipped long ago, not for this task
			v.Schedules = []api.Schedule{{Name: "backup", Skipped: 3, Task: new("t2")}}
		}},
		{"HB WARNING - schedule backup is skipped; ", func(v *node) {
			v.Schedules = []api.Schedule{{Name: "backup", Skipped: 3, SkippedSince: 1, Task: new("t2")}}
		}},
		{"HB WARNING - schedule backup is overdue; ", func(v *node) {
			v.Schedules = []api.Schedule{{Name: "backup", Paused: true, Overdue: true}}
		}},
		{"HB OK - ", func(v *node) {
			v.Schedules = []api.Schedule{
				{Name: "paused", Paused: true, Ended: &api.ScheduleEnd{Task: "t1", Status: "failed"}},
				{Name: "well", Skipped: 3, Task: new("t1"), Ended: &api.ScheduleEnd{Task: "t1", Status: "succeeded"}},
			}
		}},
	} {
		v := vital()
		x.change(v)
		s := v.check(DefaultLimits())
		if got := s.Line(); len(got) < len(x.line) || got[:len(x.line)] != x.line {
			t.Errorf("got  %s\nwant %s", got, x.line)
		}
		if states := map[string]int{"OK": 0, "WARNING": 1, "CRITICAL": 2, "UNKNOWN": 3}; states[s.Status] != s.Code {
			t.Errorf("%s has the code %d", s.Status, s.Code)
		}
	}
}

func TestRangesAreThoseOfTheGuidelines(t *testing.T) {
	for _, x := range []struct {
		text    string
		in, out []float64
	}{
		{"10", []float64{0, 5, 10}, []float64{-1, 11}},
		{"10:", []float64{10, 1e9}, []float64{9.9, -1}},
		{"~:10", []float64{-1e9, 10}, []float64{10.1}},
		{"10:20", []float64{10, 20}, []float64{9, 21}},
		{"@10:20", []float64{9, 21}, []float64{10, 20}},
		{"-2:2", []float64{-2, 2}, []float64{-3, 3}},
		{"", []float64{-1, 0, 1}, nil},
	} {
		r, err := parseThreshold(x.text)
		if err != nil {
			t.Errorf("%q: %v", x.text, err)
			continue
		}
		for _, v := range x.in {
			if !r.holds(v) {
				t.Errorf("%v is not in %q", v, x.text)
			}
		}
		for _, v := range x.out {
			if r.holds(v) {
				t.Errorf("%v is in %q", v, x.text)
			}
		}
		if text := r.text(); r != nil && *text != x.text {
			t.Errorf("%q is written %q", x.text, *text)
		}
	}
	for _, text := range []string{"x", "5:1", ":x", "@", "NaN", "1:2:3"} {
		if _, err := parseThreshold(text); err == nil {
			t.Errorf("%q is taken for a range", text)
		}
	}
}

func TestTheAlertsHaveTheLimitsOfTheCommands(t *testing.T) {
	room, ends := DefaultLimits()["disk"], DefaultLimits()["certificate"]
	if room.warning.least != problems.RoomWarn>>20 || room.critical.least != problems.RoomBad>>20 ||
		ends.warning.least != problems.EndsWarn.Hours()/24 || ends.critical.least != problems.EndsBad.Hours()/24 {
		t.Errorf("hb check has other limits than hb doctor: %v, %v", room, ends)
	}
	for file, wants := range map[string][]string{
		"alerts.yml": {
			fmt.Sprintf(`expr: hb_disk_free_bytes{job="hb"} < %d * 1024 * 1024`, problems.RoomWarn>>20),
			fmt.Sprintf(`expr: hb_certificate_expiry_timestamp_seconds{job="hb"} - time() < %v * 86400`, problems.EndsWarn.Hours()/24),
			fmt.Sprintf(`expr: process_open_fds{job="hb"} / process_max_fds{job="hb"} > %v`, problems.FilesWarn/100.0),
		},
		"dashboard.json": {fmt.Sprintf(`"value": %d`, problems.EndsWarn/time.Second)},
	} {
		text, err := os.ReadFile("../../../scripts/monitoring/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(string(text), want+"\n") {
				t.Errorf("%s does not say %s", file, want)
			}
		}
	}
}

func TestAMemberThatDiesBetweenTwoRequestsIsNamed(t *testing.T) {
	v := vital()
	facts := Facts{List: problems.Judge(&v.Facts), Members: v.Members, Disk: -1, Now: v.Now}
	facts.Members[2].Status = "dead"
	if got := facts.Apply(DefaultLimits()).Line(); !strings.Contains(got, "dead: c;") {
		t.Errorf("got %s, want dead: c", got)
	}
}
