package exclude

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hb/core"
)

var list = Job{Name: "job", List: core.TaskID{1}}

// play records results on members a, b and c: a capital is a failure.
func play(t *Tracker, job Job, results string) core.Instant {
	for i, c := range results {
		r := Result{Task: core.TaskID{byte(i)}, Member: core.NodeID(c | ' ')}
		if c < 'a' {
			r.Failure = "exit 1"
		}
		t.Record(core.Instant(i+1), job, r)
	}
	return core.Instant(len(results))
}

func TestWhoIsKeptFromAJob(t *testing.T) {
	for name, c := range map[string]struct {
		results  string
		after    time.Duration
		idle     bool // no member runs the job
		kept     string
		findings int
	}{
		"one failure":               {results: "Cab"},
		"the others still run":      {results: "CC", after: 50 * time.Second, kept: "c"},
		"the others do not run it":  {results: "CC", after: waitIdle, idle: true},
		"all fail":                  {results: "CCAAB"},
		"most fail":                 {results: "CCBB", kept: "bc"},
		"most fail, one is silent":  {results: "CCBB", after: waitMost},
		"most fail, one succeeds":   {results: "CCBBa", kept: "bc", findings: 2},
		"a trial after successes":   {results: "CCabab", findings: 1},
		"a trial after a pause":     {results: "CCa", after: firstTrial, findings: 1},
		"the next trial is later":   {results: "CCababCabababab", after: 59 * time.Second, kept: "c", findings: 1},
		"but not without end":       {results: "CCaCaCaCaCa", after: MaxWait, findings: 1},
		"a success clears":          {results: "CCac"},
		"it breaks later":           {results: "abcCCCa", kept: "c", findings: 1},
		"all break later":           {results: "abcCCCAAABBB"},
		"the job often fails":       {results: "AaBbaaCCCa"},
		"the finding does not last": {results: "CCa", after: reportFor},
	} {
		var tracker Tracker
		now, kept := play(&tracker, list, c.results).Add(c.after), ""
		for _, s := range tracker.Suspects(now, list, []core.NodeID{'a', 'b', 'c'}, func(id core.NodeID) bool { return id == 'a' && !c.idle }) {
			if s.Excluded && (!s.Trial || !strings.Contains(c.results, "a")) { // without a success, see how long it waits
				kept += string(rune(s.Member))
			}
		}
		if found := tracker.Findings(now); kept != c.kept || len(found) != c.findings {
			t.Errorf("%s: kept from %q, with %v", name, kept, found)
		}
		if alone := tracker.Suspects(now, list, []core.NodeID{'c'}, func(core.NodeID) bool { return false }); len(alone) > 0 {
			t.Errorf("%s: the last member is %v", name, alone)
		}
	}
}

func TestEvidenceExpires(t *testing.T) {
	for results, age := range map[string]time.Duration{"CCa": maxAge, "CCaaaaaaaa": forgetAfter} {
		var tracker Tracker
		now := play(&tracker, list, results)
		for i, after := range []time.Duration{age - time.Second, age} {
			if s := tracker.Suspects(now.Add(after), list, []core.NodeID{'a', 'c'}, func(core.NodeID) bool { return false }); len(s) != 1-i {
				t.Errorf("%s, after %v: %v", results, after, s)
			}
		}
	}
}

func TestASuccessInTheNextListWithdrawsTheFinding(t *testing.T) {
	var tracker Tracker
	now := play(&tracker, list, "CCa")
	if play(&tracker, Job{Name: "job", List: core.TaskID{2}}, "c"); len(tracker.Findings(now)) > 0 {
		t.Error(tracker.Findings(now))
	}
}

func TestTheEvidenceIsBounded(t *testing.T) {
	var tracker Tracker
	for i := range 3 * maxJobs {
		play(&tracker, Job{Name: fmt.Sprint(i)}, "C")
	}
	if len(tracker.jobs) > maxJobs || len(tracker.findings) > maxJobs {
		t.Errorf("%d jobs, %d findings", len(tracker.jobs), len(tracker.findings))
	}
}
