package clocks

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hb/core"
)

const (
	day   = 24 * time.Hour
	right = 20_000 * day // the true Unix time minus the Instant
	start = core.Instant(time.Minute)
	old   = time.Duration(-1) // a voter that answers without its clock
	gone  = time.Duration(-2) // one that does not answer
)

// heard returns a monitor for node 1 that has asked at start, and the voters. Each
// argument says how far the clock of one voter is ahead, node 1 first.
func heard(ahead ...time.Duration) (*Monitor, []Voter) {
	m := New(1)
	m.Set(start, right+ahead[0])
	m.Recheck(start)
	var voters []Voter
	for i, by := range ahead {
		r := Reading{From: core.NodeID(i + 1), Asked: start}
		voters = append(voters, Voter{ID: r.From})
		if by != old {
			r.Wall = int64(start.Add(right + by))
		}
		if by != gone {
			m.Record(start, r)
		}
	}
	return m, voters
}

func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		ahead      []time.Duration
		now, later Verdict
		heirs      []core.NodeID
		skews      []Skew
	}{
		"the only voter":       {[]time.Duration{day}, Agrees, Agrees, nil, nil},
		"all within tolerance": {[]time.Duration{0, Tolerance, -Tolerance}, Agrees, Agrees, nil, nil},
		"another is ahead":     {[]time.Duration{0, day, 0}, Agrees, Agrees, nil, []Skew{{2, day}}},
		"this one is ahead":    {[]time.Duration{day, 0, 0}, Wrong, Wrong, []core.NodeID{2, 3}, []Skew{{1, day}}},
		"this one is behind":   {[]time.Duration{-day, 0, 0}, Wrong, Wrong, []core.NodeID{2, 3}, []Skew{{1, -day}}},
		"two of five":          {[]time.Duration{day, day, 0, 0, 0}, Wrong, Wrong, []core.NodeID{3, 4, 5}, []Skew{{1, day}, {2, day}}},
		"all differ":           {[]time.Duration{0, day, -day}, Disputed, Disputed, nil, []Skew{{2, day}, {3, -day}}},
		"one against one":      {[]time.Duration{day, 0, gone}, Pending, Disputed, nil, []Skew{{2, -day}}},
		"a majority is enough": {[]time.Duration{0, 0, gone}, Agrees, Agrees, nil, nil},
		"nobody answers":       {[]time.Duration{0, gone, gone}, Pending, Pending, nil, nil},
		"older releases":       {[]time.Duration{day, old, old}, Unchecked, Unchecked, nil, nil},
	} {
		m, voters := heard(c.ahead...)
		if got := m.Judge(start, voters).Verdict; got != c.now {
			t.Errorf("%s: at first the verdict is %d, want %d", name, got, c.now)
		}
		j, offset := m.Judge(start.Add(answerWait), voters), right+c.ahead[0]
		if c.later == Wrong {
			offset = right
		}
		if j.Verdict != c.later || j.Offset != offset || !slices.Equal(j.Heirs, c.heirs) || !slices.Equal(j.Skews, c.skews) {
			t.Errorf("%s: got %+v", name, j)
		}
	}
}

func TestNobodyWaitsForADeadVoterThatTheMajorityDoesNotNeed(t *testing.T) {
	m, voters := heard(0, old, gone)
	voters[2].Down = true
	if j := m.Judge(start, voters); j.Verdict != Unchecked {
		t.Errorf("got %+v", j)
	}
}

func TestAJumpIsJudgedAtOnceByEarlierReadings(t *testing.T) {
	m, voters := heard(0, 0, 0)
	now := start.Add(time.Second)
	if !m.Ask(start) || m.Ask(now) {
		t.Fatal("want one round of questions")
	}
	m.Set(now, right+day)
	if j := m.Judge(now, voters); j.Verdict != Wrong || j.Offset != right || !m.Ask(now) {
		t.Errorf("got %+v, or no new questions", j)
	}
	if j := m.Judge(now.Add(time.Minute), voters); j.Verdict != Wrong || len(j.Heirs) > 0 {
		t.Errorf("voters that fell silent are witnesses, but no heirs: %+v", j)
	}
	if j := m.Judge(now.Add(keepFor), voters); j.Verdict != Pending {
		t.Errorf("after an hour: %+v", j)
	}
}

func TestAMemberThatDoesNotVoteIsJudgedButNotCounted(t *testing.T) {
	m, voters := heard(day, day, 0, 0)
	if j := m.Judge(start, voters[1:]); j.Verdict != Wrong || !slices.Equal(j.Skews, []Skew{{1, day}, {2, day}}) {
		t.Errorf("got %+v", j)
	}
}

// However late, reordered and lopsided the answers are, right clocks never disagree.
func TestDelaysMakeNoClockWrong(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	m, voters := heard(0, 0, 0)
	now := start.Add(time.Minute)
	for range 10_000 {
		now = now.Add(time.Duration(r.Int64N(int64(time.Second))))
		trip := time.Duration(1 + r.Int64N(int64(time.Minute)))
		asked := now.Add(-trip)
		read := asked.Add(time.Duration(r.Int64N(int64(trip))))
		m.Record(now, Reading{From: core.NodeID(2 + r.IntN(2)), Asked: asked, Wall: int64(read.Add(right + Tolerance - time.Nanosecond))})
		if j := m.Judge(now, voters); j.Verdict != Agrees || len(j.Skews) > 0 {
			t.Fatalf("after a round trip of %v: %+v", trip, j)
		}
	}
}

func TestAnOnlyVoterDeletesByTheMedianOfItsWitnesses(t *testing.T) {
	for _, c := range []struct {
		ahead []time.Duration
		lag   time.Duration
	}{
		{[]time.Duration{day, 0}, day},
		{[]time.Duration{0, day}, 0},
		{[]time.Duration{time.Second, 0}, 0},
		{[]time.Duration{0, 0, -day}, 0},
		{[]time.Duration{day, 0, -day}, day},
		{[]time.Duration{day, gone}, 0}, // after a minute
	} {
		m, voters := heard(c.ahead...)
		for i := 1; i < len(voters); i++ {
			voters[i].Witness = true
		}
		if j := m.Judge(start, voters); c.ahead[1] == gone && j.Doubt(start) < right {
			t.Errorf("%v: before any answer the doubt is only %v", c.ahead, j.Doubt(start))
		}
		now := start.Add(time.Minute)
		if j := m.Judge(now, voters); j.Verdict != Agrees || j.Doubt(now) != c.lag || (len(j.Skews) > 0) != (c.lag > 0) {
			t.Errorf("%v: %+v", c.ahead, j)
		}
	}
}

func TestAJumpAheadIsBelievedAfterAWhile(t *testing.T) {
	m, alone := New(1), []Voter{{ID: 1}}
	m.Resume(int64(start.Add(right)))
	for i, step := range []struct{ at, ahead, doubt time.Duration }{
		{0, day, day}, // since the last start
		{59 * time.Minute, day, day},
		{time.Hour, day, 0},
		{2 * time.Hour, 2 * day, day},
		{2*time.Hour + time.Minute, 100 * day, 99 * day},
		{25 * time.Hour, 100 * day, 99 * day},
		{26 * time.Hour, day, 0}, // it is set right
		{27 * time.Hour, 100 * day, 99 * day},
		{51 * time.Hour, 100 * day, 0},
	} {
		now := start.Add(step.at)
		m.Set(now, right+step.ahead)
		if got := m.Judge(now, alone).Doubt(now); got != step.doubt {
			t.Errorf("step %d: the doubt is %v", i, got)
		}
	}
}
