package health

import (
	"hb/core"
	"hb/core/links/quorum"
	"hb/core/wire"
)

// Quorum reports whether some voter reaches a majority of the voters, directly
// or through one relay, when only the members for which present returns true
// take part.
func Quorum(voters []core.NodeID, present func(core.NodeID) bool, links []*wire.BrokenLink) bool {
	return quorum.Exists(voters, present, brokenLinks(links))
}

// Spare returns how many voters may fail, whichever they are, before the rest
// have no Quorum. It is negative if they have none now.
func Spare(voters []core.NodeID, present func(core.NodeID) bool, links []*wire.BrokenLink) int {
	return quorum.Spare(voters, present, brokenLinks(links))
}

func brokenLinks(links []*wire.BrokenLink) []quorum.BrokenLink {
	out := make([]quorum.BrokenLink, len(links))
	for i, l := range links {
		out[i] = quorum.BrokenLink{A: core.NodeID(l.A), B: core.NodeID(l.B), Via: core.NodeID(l.Via), UDPOnly: l.UdpOnly}
	}
	return out
}
