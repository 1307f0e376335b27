package exclude

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hb/core"
)

var list = Job{Name: "job", List: core.TaskID{1}}

// play records results on members a, b and c, of tasks that run one after the other. A capital is a
// failure, a digit one on c that overlaps the task before it, and a dot waits for 25 hours. It
// returns when the last task started.
func play(t *Tracker, job Job, results string) (started core.Instant) {
	var now core.Instant
	for i, c := range results {
		if c == '.' {
			now = now.Add(25 * time.Hour)
			continue
		}
		if c == '0' {
			c = 'C'
		} else {
			started = now + 1
		}
		now = now.Add(time.Millisecond)
		r := Result{Task: core.TaskID{byte(i), byte(i >> 8)}, Member: core.NodeID(c | ' '), Started: started}
		if c < 'a' {
			r.Failure = "exit 1"
		}
		t.Record(now, job, r)
	}
	return started
}

// failing returns the failing members, with a capital for one that is paused. Those in running have
// had a task since started.
func failing(t *Tracker, now core.Instant, running string, started core.Instant) (names string) {
	var members []Member
	for _, c := range "abc" {
		m := Member{ID: core.NodeID(c)}
		if strings.ContainsRune(running, c) {
			m.Runs, m.Start = true, started
		}
		members = append(members, m)
	}
	for _, f := range t.Failing(now, list, members) {
		name := string(rune(f.Last.Member))
		if f.Paused {
			name = strings.ToUpper(name)
		}
		names += name
	}
	return names
}

func TestTheRule(t *testing.T) {
	for name, c := range map[string]struct {
		results, running string
		after            time.Duration
		want             string
	}{
		"one failure where others have none":  {"abC", "a", time.Second - 1, "C"},
		"the first pause is a second":         {"abC", "a", time.Second, "c"},
		"the pause doubles":                   {"abCCC", "a", 4*time.Second - 1, "C"},
		"and no more":                         {"abCCC", "a", 4 * time.Second, "c"},
		"up to ten minutes":                   {strings.Repeat("C", 99), "a", 10*time.Minute - 1, "C"},
		"and no longer":                       {strings.Repeat("C", 99), "a", 10 * time.Minute, "c"},
		"failures that overlap count as one":  {"abC0000000", "a", time.Second, "c"},
		"no pause unless another runs":        {"abCCC", "", 0, "c"},
		"nor for its own task":                {"abCCC", "c", 0, "c"},
		"a success ends it":                   {"abCCCc", "a", 0, ""},
		"a success elsewhere does not":        {"CCCab", "a", 0, "C"},
		"twice the median is not more":        {"AAaBBbCCCC", "a", 0, ""},
		"more than twice the median":          {"AAaBBbCCCCC", "a", 0, "C"},
		"the median ignores one long streak":  {"AAAAAAAAaBbCCCCCCCCCCCCCCCCC", "a", 0, "C"},
		"all fail":                            {"ABCABCABC", "abc", 0, ""},
		"two of three fail":                   {"aBCBCBC", "a", 0, ""},
		"of two members, the better decides":  {"aC", "a", 0, "C"},
		"an outage counts for a day":          {"ABCABCabcC", "a", 0, ""},
		"and is forgotten then":               {"ABCABCabc.C", "a", 0, "C"},
		"a member alone is failing, but free": {"CCC", "c", 0, "c"},
	} {
		var tracker Tracker
		started := play(&tracker, list, c.results)
		if got := failing(&tracker, started.Add(c.after), c.running, started); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTheSuccessOfAnOlderTaskEndsNoStreak(t *testing.T) {
	var tracker Tracker
	started := play(&tracker, list, "abC")
	tracker.Record(started+2, list, Result{Member: 'c', Started: started - 1})
	if got := failing(&tracker, started+2, "a", started); got != "C" {
		t.Errorf("got %q", got)
	}
}

func TestFindingsNeedTwoFailuresAndBlameNeedsProof(t *testing.T) {
	var tracker Tracker
	now := play(&tracker, list, "BCC")
	if found := tracker.Findings(now); len(found) != 1 || found[0].Last.Member != 'c' || found[0].Proven {
		t.Errorf("got %v", found)
	}
	tracker.Prove(list, 'c')
	if found := tracker.Findings(now); len(found) != 1 || !found[0].Proven {
		t.Errorf("after the proof: %v", found)
	}
	if found := tracker.Findings(now.Add(16 * time.Minute)); len(found) > 0 {
		t.Errorf("later: %v", found)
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

func TestWhereFailuresGather(t *testing.T) {
	for name, c := range map[string]struct {
		tally Tally
		want  string
	}{
		"one broken member":       {Tally{1: {20, 0}, 2: {20, 1}, 3: {7, 7}}, "[3]"},
		"two broken members":      {Tally{1: {20, 0}, 2: {5, 5}, 3: {7, 7}}, "[3 2]"},
		"it took the whole list":  {Tally{3: {60, 60}}, "[3]"},
		"a single failure":        {Tally{1: {20, 0}, 3: {1, 1}}, "[]"},
		"all lines are bad":       {Tally{1: {9, 9}, 2: {9, 9}, 3: {30, 30}}, "[]"},
		"half of them are bad":    {Tally{1: {20, 9}, 2: {20, 10}, 3: {20, 13}}, "[]"},
		"a few bad lines met one": {Tally{1: {20, 0}, 2: {20, 0}, 3: {20, 5}}, "[]"},
	} {
		members, _ := c.tally.Gathered()
		var got []int
		for _, id := range members {
			got = append(got, int(id))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
