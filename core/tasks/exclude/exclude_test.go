package exclude

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
)

var list = Job{Name: "job", List: core.TaskID{1}}

const tick = time.Millisecond

// play records results on members a, b and c, of tasks that run one after the other. A capital is a
// failure, and a dot waits for MaxWait.
func play(t *Tracker, job Job, results string) (now core.Instant) {
	for i, c := range results {
		r := Result{Task: core.TaskID{byte(i), byte(i >> 8)}, Member: core.NodeID(c | ' '), Started: now + 1}
		now = now.Add(tick)
		if c < 'a' {
			r.Failure = "exit 1"
		}
		if c == '.' {
			now = now.Add(MaxWait)
		} else {
			t.Record(now, job, r)
		}
	}
	return now
}

// paused returns the members that get no task. Those in running got one at started.
func paused(t *Tracker, now core.Instant, running string, started core.Instant) (names string) {
	var members []Member
	for _, c := range "abc" {
		members = append(members, Member{core.NodeID(c), slices.Repeat([]core.Instant{started}, strings.Count(running, string(c)))})
	}
	for _, s := range t.Suspects(now, list, members) {
		if s.Paused {
			names += string(rune(s.Last.Member))
		}
	}
	return names
}

func TestWhoIsHeldBack(t *testing.T) {
	for name, c := range map[string]struct {
		results, running string
		after            time.Duration
		want             string
	}{
		"one failure":              {"Cab", "", 0, ""},
		"two":                      {"CC", "", time.Second - 1, "c"},
		"the first pause is over":  {"CC", "", time.Second, ""},
		"a round counts once":      {"CCCCCCCC", "", time.Second, ""},
		"the pause doubles":        {"CC.C.C", "", 4*time.Second - 1, "c"},
		"and no more":              {"CC.C.C", "", 4 * time.Second, ""},
		"up to a bound":            {strings.Repeat(".C", 99), "", MaxWait, ""},
		"a success ends it":        {"CCac", "", 0, ""},
		"an outage ends":           {"abcCCAABBa", "", 0, ""},
		"all fail":                 {"abcCCAABB", "", 0, ""},
		"all that have room fail":  {"CCBB", "", 0, ""},
		"most fail, one succeeds":  {"CCBBa", "", 0, "bc"},
		"most fail, one runs on":   {"CCBB", "a", 9 * tick, "bc"},
		"the job often fails":      {"AaBbaaCCCa", "", 0, ""},
		"an outage is no habit":    {strings.Repeat("a", 99) + strings.Repeat("ABC", 99) + "abcCC", "", 0, "c"},
		"old failures are dropped": {"CC......aaaaaaaaC", "", 0, ""},
	} {
		var tracker Tracker
		now := play(&tracker, list, c.results)
		if got := paused(&tracker, now.Add(c.after), c.running, now); got != c.want {
			t.Errorf("%s: %q pause, want %q", name, got, c.want)
		}
		if alone := tracker.Suspects(now, list, []Member{{ID: 'c'}}); len(alone) > 0 {
			t.Errorf("%s: the only member is %v", name, alone)
		}
	}
}

func TestOneTrialRunsAtATime(t *testing.T) {
	var tracker Tracker
	now := play(&tracker, list, "CC.")
	if paused(&tracker, now, "c", now) != "c" || paused(&tracker, now.Add(time.Second), "c", now) != "" {
		t.Error("want the next trial once the first has outlived the failures and the pause")
	}
}

func TestARetryDoesNotCountAgainstTheMember(t *testing.T) {
	var tracker Tracker
	play(&tracker, list, "C")
	if got := paused(&tracker, play(&tracker, list, "C"), "", 0); got != "" {
		t.Errorf("%q pause", got)
	}
}

func TestBlameNeedsProof(t *testing.T) {
	for results, want := range map[string]bool{
		"CCCCCCCC" + strings.Repeat("ab", 99): false,
		strings.Repeat("CaAab", 12):           false,
		strings.Repeat("Cababab", 7):          true,
	} {
		var tracker Tracker
		now := play(&tracker, list, results)
		if found := tracker.Findings(now); len(found) != 1 || found[0].Proven != want || len(tracker.Findings(now.Add(reportFor))) > 0 {
			t.Errorf("%s: %v", results, found)
		}
	}
}

func TestTheEvidenceIsBounded(t *testing.T) {
	var tracker Tracker
	for i := range 3 * maxJobs {
		play(&tracker, Job{Name: fmt.Sprint(i)}, "C")
	}
	if len(tracker.jobs) > maxJobs {
		t.Errorf("%d jobs", len(tracker.jobs))
	}
}

func TestALongTaskEndsAStreakBeforeItSucceeds(t *testing.T) {
	var tracker Tracker
	now := play(&tracker, list, strings.Repeat("C.", 12))
	if paused(&tracker, now.Add(outlast), "c", now) != "c" || paused(&tracker, now.Add(2*outlast), "c", now) != "" {
		t.Error("want the pause to end once the task has far outlasted the failures")
	}
}
