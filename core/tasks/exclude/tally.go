package exclude

import (
	"cmp"
	"maps"
	"slices"

	"hb/core"
)

// A Count is how many attempts have run to their end, and how many of them have failed.
type Count struct{ Attempts, Failed int }

// A Tally counts the attempts of one list by member. It serves only to tell people, and a retry,
// where the failures were. The rule that holds members back does not use it.
type Tally map[core.NodeID]Count

// Add counts an attempt.
func (t Tally) Add(member core.NodeID, failed bool) {
	c := t[member]
	c.Attempts++
	if failed {
		c.Failed++
	}
	t[member] = c
}

// Gathered returns the members on which the failures gather, those with the most first, and the
// count of the members that failed at most half of their attempts. Such a member has failed twice
// or more, in more than half of its attempts, and more than twice as often as those others.
// If all members fail most attempts, none stands out, unless it is the only one that had any.
func (t Tally) Gathered() (members []core.NodeID, others Count) {
	for _, c := range t { // in any order
		if 2*c.Failed <= c.Attempts {
			others.Attempts += c.Attempts
			others.Failed += c.Failed
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t)) {
		c := t[id]
		standsOut := len(t) == 1 || int64(c.Failed)*int64(others.Attempts) > 2*int64(others.Failed)*int64(c.Attempts)
		if c.Failed >= 2 && 2*c.Failed > c.Attempts && standsOut {
			members = append(members, id)
		}
	}
	slices.SortStableFunc(members, func(a, b core.NodeID) int { return cmp.Compare(t[b].Failed, t[a].Failed) })
	return members, others
}
