// Package quorum computes whether voters can form a majority over links of which some are broken.
package quorum

import (
	"slices"

	"hb/core"
)

// BrokenLink is a direct link between A and B that does not work.
type BrokenLink struct {
	A, B    core.NodeID
	Via     core.NodeID // the member that relays for them, or 0
	UDPOnly bool        // TCP still passes
}

// Exists reports whether some voter reaches a majority of the voters, directly
// or through one relay, when only the members for which present returns true
// take part.
func Exists(voters []core.NodeID, present func(core.NodeID) bool, links []BrokenLink) bool {
	broken := func(a, b core.NodeID) *BrokenLink {
		for i, l := range links {
			if !l.UDPOnly && (l.A == a && l.B == b || l.A == b && l.B == a) {
				return &links[i]
			}
		}
		return nil
	}
	reaches := func(a, b core.NodeID) bool {
		l := broken(a, b)
		if l == nil || l.Via != 0 && present(l.Via) {
			return true
		}
		// A link for which no relay was found is not expected to get one.
		return l.Via != 0 && slices.ContainsFunc(voters, func(via core.NodeID) bool {
			return via != a && via != b && present(via) && broken(a, via) == nil && broken(via, b) == nil
		})
	}
	for _, leader := range voters {
		votes := 0
		for _, v := range voters {
			if present(leader) && present(v) && reaches(leader, v) {
				votes++
			}
		}
		if votes > len(voters)/2 {
			return true
		}
	}
	return false
}

// Spare returns how many voters may fail, whichever they are, before the rest
// have no quorum. It is negative if they have none now.
func Spare(voters []core.NodeID, present func(core.NodeID) bool, links []BrokenLink) int {
	working := slices.DeleteFunc(slices.Clone(voters), func(id core.NodeID) bool { return !present(id) })
	spare := len(working) - (len(voters)/2 + 1)
	if len(links) == 0 || spare < 0 {
		return spare
	}
	if !Exists(voters, present, links) {
		return -1
	}
	for _, lost := range working {
		if spare > 0 {
			spare = min(spare, 1+Spare(voters, func(id core.NodeID) bool { return id != lost && present(id) }, links))
		}
	}
	return spare
}
