// Package truth holds what nodes say about their cluster against the facts.
//
// situation.go enumerates the faults. oracle.go knows which machines run and which packets pass
// under a fault, and derives from that alone what a node may say. The package imports nothing of
// hb, so it cannot share a mistake with the failure detector or with core/problems.
//
// The simulator plays all situations, and scripts/soak truth plays them on real nodes.
package truth

import (
	"fmt"
	"slices"
)

// A Fault is what happens to some machines.
type Fault string

// The faults.
const (
	Off    Fault = "off"
	Frozen Fault = "frozen" // the node is stopped, and its kernel runs
	Deaf   Fault = "deaf"   // it receives nothing
	Mute   Fault = "mute"   // nothing that it sends arrives
	NoUDP  Fault = "no-udp"
	NoTCP  Fault = "no-tcp"
	Apart  Fault = "apart" // the victims reach only one another
)

// A Target says which machines a fault strikes.
type Target string

// The targets.
const (
	Leader    Target = "leader"
	Voter     Target = "voter"
	NonVoter  Target = "non-voter"
	Minority  Target = "minority"  // the leader and members without a vote, fewer than half of all
	Followers Target = "followers" // all but the leader
)

// A Start says when the observers start.
type Start string

// The starts.
const (
	Running     Start = "running"      // all have started before the fault
	AllRestart  Start = "all-restart"  // all stop before the fault, and start under it if they can
	OneRestarts Start = "one-restarts" // one machine without the fault restarts while it lasts
)

// A Situation is one row of the table of faults.
type Situation struct {
	Members, Voters int
	Target          Target
	Fault           Fault
	Start           Start
	Long            bool // the fault lasts for 100 days instead of a minute
	Discovery       bool // seeds and beacons work
}

// String returns a name for a test.
func (s Situation) String() string {
	name := fmt.Sprintf("%dof%d,%s,%s,%s", s.Voters, s.Members, s.Target, s.Fault, s.Start)
	if s.Long {
		name += ",100d"
	}
	if s.Discovery {
		name += ",discovery"
	}
	return name
}

// Situations returns the whole table.
func Situations() []Situation {
	all := []Situation{{Members: 2, Voters: 1}, {Members: 3, Voters: 1}, {Members: 3, Voters: 3}, {Members: 5, Voters: 3}, {Members: 7, Voters: 5}}
	all = combine(all, func(s *Situation) *Target { return &s.Target }, Leader, Voter, NonVoter, Minority, Followers)
	all = slices.DeleteFunc(all, func(s Situation) bool { return !s.hasTarget() })
	all = combine(all, func(s *Situation) *Fault { return &s.Fault }, Off, Frozen, Deaf, Mute, NoUDP, NoTCP, Apart)
	all = combine(all, func(s *Situation) *Start { return &s.Start }, Running, AllRestart, OneRestarts)
	all = combine(all, func(s *Situation) *bool { return &s.Long }, false, true)
	return combine(all, func(s *Situation) *bool { return &s.Discovery }, false, true)
}

// combine returns each situation with each value of one field.
func combine[T any](situations []Situation, field func(*Situation) *T, values ...T) []Situation {
	var all []Situation
	for _, s := range situations {
		for _, v := range values {
			*field(&s) = v
			all = append(all, s)
		}
	}
	return all
}

// hasTarget reports whether the cluster has the target, and no simpler target means the same.
func (s Situation) hasTarget() bool {
	switch s.Target {
	case Voter:
		return s.Voters > 1
	case NonVoter:
		return s.Members > s.Voters
	case Minority:
		return s.Members >= 5
	case Followers:
		return s.Members > 2
	}
	return true
}

// Facts returns the facts while the fault lasts. Machines are numbered from 0.
func (s Situation) Facts(leader int, voters []int) Facts {
	var following, others []int
	for i := range s.Members {
		if !slices.Contains(voters, i) {
			others = append(others, i)
		} else if i != leader {
			following = append(following, i)
		}
	}
	f := Facts{Members: s.Members, Voters: voters, Fault: s.Fault}
	switch s.Target {
	case Leader:
		f.Victims = []int{leader}
	case Voter:
		f.Victims = following[:1]
	case NonVoter:
		f.Victims = others[:1]
	case Minority:
		f.Victims = append([]int{leader}, others...)[:s.Members/2]
	case Followers:
		f.Victims = slices.Concat(following, others)
	}
	return f
}
