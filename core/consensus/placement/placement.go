// Package placement decides which members are the safest voters.
//
// Two things endanger a majority: voters that come and go, and voters that share a zone,
// and so may fail together. [Next] proposes one swap of a voter for another member that
// lessens the first danger or, failing that, the second. The number of voters never changes.
//
// Each swap lowers the pair (transient voters, pairs of voters that share a zone) in
// lexicographic order, so swaps end while the members stay as they are. Nothing is known
// of where a member without a zone is, so no vote moves from or to it for the sake of zones.
package placement

import (
	"slices"

	"hb/core"
)

// A Member is a voter, or a member that could become one.
type Member struct {
	ID        core.RaftID
	Zone      string // empty if unknown
	Voter     bool
	Leader    bool
	Fixed     bool // its role must not change, for example because an administrator chose it
	Healthy   bool // it has been up and working for a while
	Transient bool // it comes and goes
}

// A Move gives the vote of one member to another. The zero Move changes nothing.
type Move struct{ From, To Member }

// Next returns the move that makes the voters safer, or the zero Move.
//
// All voters that stay must be healthy, and so must the new one, so the cluster survives as
// many failures during the move as before. The old voter may be unhealthy only if it is
// transient: it might never be healthy for long enough. A single voter stays, because
// its vote can only move by way of two voters, which both must be up.
//
// The leader's vote moves last, because another voter must take the lead first.
func Next(members []Member) Move {
	s := survey(members)
	var best Move
	var most gain
	for _, from := range s.voters {
		if !s.mayRelease(from) || !from.Transient && s.zones[from.Zone] < 2 {
			continue
		}
		for _, to := range members {
			if to.Voter || to.Fixed || !to.Healthy {
				continue
			}
			if g, ok := s.gainOf(from, to); ok && slices.Compare(g[:], most[:]) > 0 {
				best, most = Move{from, to}, g
			}
		}
	}
	return best
}

// Majority returns the zone that holds a majority of the votes although the members would
// allow that none does, and its number of voters. The zone is empty if there is none.
// Members in other zones count if they are healthy, even if they are fixed or transient.
func Majority(members []Member) (zone string, votes int) {
	s := survey(members)
	if zone = s.majorityZone(); zone == "" {
		return "", 0
	}
	places, taken := 0, map[string]int{}
	for _, m := range members {
		switch {
		case m.Zone == "":
			places += btoi(m.Voter)
		case (m.Voter || m.Healthy) && !s.isMajority(taken[m.Zone]+1):
			taken[m.Zone]++
			places++
		}
	}
	if places < len(s.voters) {
		return "", 0
	}
	return zone, s.zones[zone]
}

// A summary describes the current voters.
type summary struct {
	voters               []Member
	zones                map[string]int // voters by known zone
	transient, unhealthy int
}

func survey(members []Member) summary {
	s := summary{zones: map[string]int{}}
	for _, m := range members {
		if !m.Voter {
			continue
		}
		s.voters = append(s.voters, m)
		s.transient += btoi(m.Transient)
		s.unhealthy += btoi(!m.Healthy)
		if m.Zone != "" {
			s.zones[m.Zone]++
		}
	}
	return s
}

func (s *summary) isMajority(votes int) bool { return votes > len(s.voters)/2 }

// majorityZone returns the zone that holds a majority of the votes, or "".
func (s *summary) majorityZone() string {
	for _, v := range s.voters {
		if s.isMajority(s.zones[v.Zone]) {
			return v.Zone
		}
	}
	return ""
}

// mayRelease reports whether a voter may give up its vote now.
func (s *summary) mayRelease(v Member) bool {
	return len(s.voters) > 1 && !v.Fixed && (s.unhealthy == 0 || s.unhealthy == 1 && !v.Healthy && v.Transient)
}

// A gain ranks moves, by its first element first. Every useful move gains more than the zero gain.
type gain [4]int

// gainOf returns what a move gains, and reports whether it makes the voters safer.
func (s *summary) gainOf(from, to Member) (gain, bool) {
	fewerTransient := btoi(from.Transient) - btoi(to.Transient)
	neighbours := s.zones[to.Zone] // the voters that will share a zone with the new one
	if to.Zone == from.Zone {
		neighbours = max(neighbours-1, 0)
	}
	fewerPairs := max(s.zones[from.Zone]-1, 0) - neighbours
	g := gain{1 + btoi(!from.Leader), fewerTransient, fewerPairs, btoi(to.Zone != "")}
	switch {
	case fewerTransient > 0:
		// A minority of transient voters is a smaller danger than a new majority in one zone.
		return g, !s.isMajority(neighbours+1) || s.majorityZone() != "" || s.isMajority(s.transient)
	case fewerTransient < 0 || !from.Healthy:
		return g, false
	}
	return g, fewerPairs > 0 && to.Zone != ""
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}
