package truth

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Bound is how long after the beginning of a fault, or a node's start, all answers must be right.
const Bound = 15 * time.Second

// Facts say which machines run, and which packets pass. Without victims all is well.
type Facts struct {
	Members int
	Voters  []int
	Fault   Fault
	Victims []int
}

// An Answer is what one node says.
type Answer struct {
	Status   []string // of each machine, as in hb members; "" if it is not listed
	Agreed   []string // likewise, according to the log
	Alive    int      // the counts of hb status
	Members  int
	Leader   int    // -1: none
	Severity string // of hb check: OK, WARNING or CRITICAL
}

// Struck reports whether a machine has the fault.
func (f Facts) Struck(i int) bool { return slices.Contains(f.Victims, i) }

// Runs reports whether a machine's node runs.
func (f Facts) Runs(i int) bool { return !f.Struck(i) || f.Fault != Off && f.Fault != Frozen }

// Passes reports which packets the network carries from one machine to another.
func (f Facts) Passes(from, to int) (udp, tcp bool) {
	if from == to {
		return true, true
	}
	either := f.Struck(from) || f.Struck(to)
	all := true
	switch f.Fault {
	case NoUDP:
		return !either, true
	case NoTCP:
		return true, !either
	case Deaf:
		all = !f.Struck(to)
	case Mute:
		all = !f.Struck(from)
	case Apart:
		all = f.Struck(from) == f.Struck(to)
	}
	return all, all
}

// exchange reports by which protocols two nodes get answers from each other. No fault of the table
// leaves a relay between two nodes that have no direct link.
func (f Facts) exchange(a, b int) (udp, tcp bool) {
	if !f.Runs(a) || !f.Runs(b) {
		return false, false
	}
	udpThere, tcpThere := f.Passes(a, b)
	udpBack, tcpBack := f.Passes(b, a)
	return udpThere && udpBack, tcpThere && tcpBack
}

// hears reports whether anything that a member sends can arrive at an observer.
func (f Facts) hears(observer, member int) bool {
	udp, tcp := f.Passes(member, observer)
	return f.Runs(member) && (udp || tcp)
}

// hasMajority reports whether a node has connections to a majority of the voters.
func (f Facts) hasMajority(i int) bool {
	reached := 0
	for _, voter := range f.Voters {
		if _, tcp := f.exchange(i, voter); tcp {
			reached++
		}
	}
	return 2*reached > len(f.Voters)
}

// isAlone reports whether no other node answers the datagrams of a node.
func (f Facts) isAlone(i int) bool {
	for other := range f.Members {
		if udp, _ := f.exchange(i, other); udp && other != i {
			return false
		}
	}
	return true
}

// lacksGossip reports whether a machine has no vote, and no UDP to the voters. hb needs UDP for such
// a member, so it may count it in or out. It must still report the fault.
func (f Facts) lacksGossip(i int) bool {
	return f.Fault == NoUDP && !slices.Contains(f.Voters, i) && !slices.ContainsFunc(f.Voters, func(voter int) bool {
		udp, _ := f.exchange(i, voter)
		return udp
	})
}

// JudgeStart returns what is wrong with an answer of a node that has started under the fault. It
// applies from the first moment on.
func (f Facts) JudgeStart(observer int, a Answer) error {
	for m, status := range a.Status {
		if status == "alive" && !f.hears(observer, m) {
			return fmt.Errorf("machine %d is alive, although nothing has come from it", m)
		}
	}
	return nil
}

// Judge returns what is wrong with an answer that a node gives after the Bound.
func (f Facts) Judge(observer int, a Answer) error {
	var wrong []error
	want := func(what, got string, allowed ...string) {
		if !slices.Contains(allowed, got) {
			wrong = append(wrong, fmt.Errorf("%s is %q, want one of %q", what, got, allowed))
		}
	}
	alive := 0
	for m, status := range a.Status {
		want(fmt.Sprint("machine ", m), status, f.statuses(observer, m)...)
		if f.hasMajority(observer) && !f.lacksGossip(observer) && !f.lacksGossip(m) {
			want(fmt.Sprint("in the log, machine ", m), a.Agreed[m], f.verdict(observer, m))
		}
		if status == "alive" {
			alive++
		}
	}
	want("the count", fmt.Sprint(a.Alive, " of ", a.Members), fmt.Sprint(alive, " of ", f.Members))
	want("the leader", fmt.Sprint(a.Leader), f.leaders(observer)...)
	want("the severity", a.Severity, f.severities(observer)...)
	return errors.Join(wrong...)
}

// statuses returns what an observer may call a member.
func (f Facts) statuses(observer, member int) []string {
	udp, tcp := f.exchange(observer, member)
	// One of two cannot tell its own fault from the other's, and a majority may always judge.
	mayJudge := !f.isAlone(observer) || f.Members == 2 || f.hasMajority(observer)
	switch {
	case udp:
		return []string{"alive"}
	case tcp && (f.lacksGossip(observer) || f.lacksGossip(member)):
		return []string{"alive", "suspect", "unreachable", "dead"}
	case tcp:
		return []string{"alive", "suspect", "unreachable"}
	case mayJudge, f.Fault == Mute && f.Struck(member): // a mute node hears the verdicts of others
		return []string{"dead", "unreachable"}
	}
	return []string{"unreachable"}
}

// verdict returns what the log must say of a member, for an observer on the side of the majority.
func (f Facts) verdict(observer, member int) string {
	if _, tcp := f.exchange(observer, member); tcp {
		return "up"
	}
	return "down"
}

// leaders returns the machines that an observer may name as the leader.
func (f Facts) leaders(observer int) []string {
	if !f.hasMajority(observer) {
		return []string{"-1"}
	}
	var leaders []string
	if f.lacksGossip(observer) {
		leaders = append(leaders, "-1")
	}
	for i := range f.Members { // votes may have moved
		if f.hasMajority(i) {
			leaders = append(leaders, fmt.Sprint(i))
		}
	}
	return leaders
}

// severities returns what hb check may say on an observer.
func (f Facts) severities(observer int) []string {
	switch {
	case len(f.Victims) == 0:
		return []string{"OK"}
	case !f.hasMajority(observer):
		return []string{"CRITICAL"}
	case f.isAlone(observer), f.lacksGossip(observer):
		return []string{"WARNING", "CRITICAL"}
	}
	return []string{"WARNING"}
}
