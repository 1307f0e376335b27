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
		if got := n.Spares(n.now, n.now.Add(-test.silent), test.refused); got != test.want {
			t.Errorf("%s: spared is %t, want %t", test.name, got, test.want)
		}
	}
}

func TestOnlyAnotherOutageRenewsTheAllowance(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	heard := n.now
	n.run(20*time.Second, time.Second)
	n.run(1500*time.Millisecond, time.Second)
	n.run(1500*time.Millisecond, time.Second)
	if n.Spares(n.now, heard, false) {
		t.Error("a member is spared after two slow elections, want the allowance over")
	}
	n.run(5*time.Second, 3*time.Second)
	if !n.Spares(n.now, heard, false) {
		t.Error("a member is not spared after a second outage, want a new allowance")
	}
}

func TestAFreezeAndTheElectionAfterItAreOneOutage(t *testing.T) {
	var n node
	n.run(time.Hour, time.Minute)
	heard := n.now
	n.run(1800*time.Millisecond, 700*time.Millisecond)
	n.run(1800*time.Millisecond, 3*time.Second)
	if !n.Spares(n.now, heard, false) {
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
		if !n.Spares(n.now, heard, false) {
			return
		}
	}
	t.Errorf("a dead member is still spared after %v", n.now.Sub(heard))
}
