package placement

import (
	"slices"
	"time"
)

// The criteria of a cost, the most important first. The package comment explains them.
const (
	noQuorum = iota
	ephemeralMajority
	wipedVoters
	failedVoters
	demotedVoters
	unpromotedVoters
	impairedRecruits
	ephemeralVoters
	intermittentVoters
	zoneMajority
	zonePairs
	hoursDown
	recruits
	unhealthyVoters
	leaderChange
	newLearners
	criteria
)

// A cost says how bad a set of voters is. Only sets of one size can be compared.
type cost [criteria]int

func (c cost) less(d cost) bool { return slices.Compare(c[:], d[:]) < 0 }

// A ranking compares sets of voters from one cluster.
type ranking struct {
	zones   map[string]int // the number of permanent members in each zone
	largest int            // the highest of these numbers
	// shrinking is set if voters must be removed anyway. Those that do not answer then go
	// first, however briefly they have been down.
	shrinking bool
}

func newRanking(all set) *ranking {
	r := &ranking{zones: map[string]int{}}
	for _, c := range all {
		if c.Zone != "" && c.permanent() {
			r.zones[c.Zone]++
			r.largest = max(r.largest, r.zones[c.Zone])
		}
	}
	return r
}

// cost returns the cost of a set of voters.
func (r *ranking) cost(s set) (k cost) {
	working, lasting := 0, 0
	for _, c := range s {
		working += btoi(c.working())
		lasting += btoi(!c.wiped && (c.Wish == Promoted || c.Wish == Auto && !c.Ephemeral))
		k[wipedVoters] += btoi(c.wiped)
		k[failedVoters] += btoi(c.failed || r.shrinking && !c.working())
		k[demotedVoters] += btoi(c.Wish >= Demoted)
		k[unpromotedVoters] += btoi(c.Wish != Promoted)
		k[impairedRecruits] += btoi(c.Impaired && !c.voter)
		k[ephemeralVoters] += btoi(c.Ephemeral)
		k[intermittentVoters] += btoi(c.Intermittent)
		k[hoursDown] += int(c.Downtime/time.Hour) + btoi(!c.voter)
		k[recruits] += btoi(!c.voter)
		k[unhealthyVoters] += btoi(!c.working()) + btoi(c.Impaired)
		k[leaderChange] -= btoi(c.leader)
		k[newLearners] += btoi(!c.voter && !c.learner)
	}
	k[noQuorum] = max(s.majority()-working, 0)
	k[ephemeralMajority] = btoi(k[ephemeralVoters] > 0 && lasting < s.majority())
	k[zoneMajority], k[zonePairs] = r.zoneCost(s)
	return k
}

// Where the majority of a set lies.
const (
	inNoZone = iota
	inLargestZone
	inSmallerZone
)

// zoneCost returns where the majority of s lies, and how many pairs of voters share a zone.
// It assumes the worst of voters without a zone.
func (r *ranking) zoneCost(s set) (majority, pairs int) {
	unknown, most := s.inZone(""), 0
	if unknown == len(s) {
		majority = inLargestZone
	}
	for i, c := range s {
		if c.Zone == "" {
			continue
		}
		votes := s.inZone(c.Zone)
		most = max(most, votes)
		pairs += s[:i].inZone(c.Zone)
		if votes+unknown >= s.majority() {
			majority = max(majority, inLargestZone)
			if r.zones[c.Zone] < r.largest {
				majority = inSmallerZone
			}
		}
	}
	return majority, pairs + unknown*most + unknown*(unknown-1)/2
}

func (s set) inZone(zone string) (n int) {
	for _, c := range s {
		n += btoi(c.Zone == zone)
	}
	return n
}
