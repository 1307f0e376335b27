package repair

import (
	"testing"
	"time"

	"hb/core"
)

// A node feeds a Tracker with the steps of a voter.
type node struct {
	Tracker
	now core.Instant
}

// run lets a time pass without a leader, and then a time with one.
func (n *node) run(without, with time.Duration) {
	n.now = n.now.Add(without)
	for end := n.now.Add(with); n.now < end; n.now = n.now.Add(100 * time.Millisecond) {
		n.HasLeader(n.now)
	}
}

func TestWhoIsSpared(t *testing.T) {
	const s = time.Second
	for _, test := range []struct {
		name                string
		outage, led, silent time.Duration
		refused, want       bool
	}{
		{"late after an outage", 20 * s, 3 * s, 23 * s, false, true},
		{"not started after an outage", 20 * s, 3 * s, 23 * s, true, true},
		{"just back", 20 * s, 3 * s, 0, false, true},
		{"still away", 20 * s, 5 * s, 25 * s, false, false},
		{"the former leader", s / 2, 3 * s, 4 * s, false, false},
		{"cut off since the repair", 20 * s, 4 * s, 4 * s, false, false},
		{"killed since the repair", 20 * s, 2 * s, s, true, false},
	} {
		var n node
		n.run(time.Hour, time.Minute)
		n.run(test.outage, test.led)
		if got := n.Spares(n.now, n.now.Add(-test.silent), 0, test.refused); got != test.want {
			t.Errorf("%s: spared is %t, want %t", test.name, got, test.want)
		}
	}
}

func TestSlowElectionsDoNotRenewTheAllowance(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	heard := n.now
	n.run(20*time.Second, time.Second)
	n.run(1500*time.Millisecond, time.Second)
	n.run(1500*time.Millisecond, time.Second)
	if n.Spares(n.now, heard, heard, false) {
		t.Error("a member is spared after two slow elections, want the allowance over")
	}
}

func TestFurtherOutagesOnlySuspendTheAllowance(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	heard := n.now
	n.run(5*time.Second, 2*time.Second)
	n.run(time.Hour, time.Second)
	if !n.Spares(n.now, heard, heard, false) {
		t.Error("a member is not spared after 3 s with a leader")
	}
	n.run(5*time.Second, 4*time.Second)
	if n.Spares(n.now, heard, heard, false) {
		t.Error("a member is spared after 7 s with a leader")
	}
}

func TestEndlessOutagesEndEveryWait(t *testing.T) {
	for _, led := range []time.Duration{100 * time.Millisecond, time.Second, 4 * time.Second} {
		var n node
		n.run(time.Hour, time.Minute)
		heard := n.now
		for range 300 {
			n.run(3*time.Second, led)
			// hb-limits(7): the first outage, the longest further one, and 36 seconds.
			if silence := n.now.Sub(heard); silence > 42*time.Second && n.Spares(n.now, heard, heard, false) {
				t.Fatalf("with leaders that last %v, a dead member is spared after %v", led, silence)
			}
		}
	}
}

func TestAMemberThatWasNeverPingedIsSparedAfterALaterOutage(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	n.run(time.Minute, 10*time.Second)
	accused := n.now.Add(2 * time.Second)
	n.run(time.Minute, 4*time.Second)
	if !n.Spares(n.now, 0, accused, false) {
		t.Error("the member is not spared")
	}
}

func TestAFreezeAndTheElectionAfterItAreOneOutage(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	heard := n.now
	n.run(1800*time.Millisecond, 700*time.Millisecond)
	n.run(1800*time.Millisecond, 3*time.Second)
	if !n.Spares(n.now, heard, heard, false) {
		t.Error("a member is not spared three seconds after the election")
	}
}

func TestEndlessSlowElectionsSpareNobodyForEver(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	heard := n.now
	// hb-guarantees(7): no doubt about a member lasts longer than 15 seconds.
	for n.now.Sub(heard) < 15*time.Second {
		n.run(1200*time.Millisecond, 700*time.Millisecond)
		if !n.Spares(n.now, heard, heard, false) {
			return
		}
	}
	t.Errorf("a dead member is still spared after %v", n.now.Sub(heard))
}

func TestTheAllowanceStartsWithTheMajorityAndNotWithTheThaw(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	heard := n.now
	n.run(6*time.Second, 600*time.Millisecond) // it trusts a leader that is still frozen
	n.run(1500*time.Millisecond, 3*time.Second)
	if !n.Spares(n.now, heard, heard, false) {
		t.Error("a member is not spared 3 s after the election")
	}
	n.run(0, 2*time.Second)
	if n.Spares(n.now, heard, heard, false) {
		t.Error("a member is spared 5 s after the election")
	}
}

// hb-guarantees(7) gives a member 3 s from the new majority. The leader's clock may be 2.5 % fast.
func TestAMemberHasThreeSecondsHoweverSoonTheMajorityFollowsAThaw(t *testing.T) {
	const step = 100 * time.Millisecond
	for trusted := step; trusted <= 800*time.Millisecond; trusted += step {
		for leaderless := step; leaderless < 1900*time.Millisecond; leaderless += step {
			var n node
			n.run(time.Hour, time.Minute)
			heard := n.now
			n.run(6*time.Second, trusted)
			n.run(leaderless, 3100*time.Millisecond)
			if !n.Spares(n.now, heard, heard, false) {
				t.Errorf("not spared after %v with the old leader and %v with none", trusted, leaderless)
			}
		}
	}
}
