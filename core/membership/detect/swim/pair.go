package swim

import (
	"hb/core"
	"hb/core/membership/member"
)

// inPair reports whether the cluster has only one other member. A dead member counts, because it
// may return.
//
// Lifeguard tells this node's faults from its target's with the help of further members. In a pair
// nobody can confirm a suspicion, and every outage of the other member would spoil this node's health.
func (s *swim) inPair() bool {
	members := 0
	s.table.Each(func(r member.Row) bool {
		if r.Status != core.Left {
			members++
		}
		return members <= 2
	})
	return members == 2
}
