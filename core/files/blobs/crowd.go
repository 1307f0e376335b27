package blobs

import (
	"net/netip"
	"slices"
)

// crowd remembers which members have got which pieces of a blob from this one, or were sent
// on to somebody for them and will soon have them.
type crowd struct {
	members []helper
	has     [][]int32 // by piece: places in members
}

// helper is a member that can give pieces to others.
type helper struct {
	at     netip.AddrPort
	sent   int  // how many askers were sent to it
	silent bool // one of them in vain
}

func newCrowd(pieces int) *crowd { return &crowd{has: make([][]int32, pieces)} }

// ask says to whom a member that wants a piece is sent for it; ok is false if it gets the
// piece here: where nobody else has it, and if it asks again. Each is sent to somebody who
// asked before him, so that nobody waits in a circle.
func (c *crowd) ask(piece int, asker netip.AddrPort) (to netip.AddrPort, ok bool) {
	me := c.member(asker)
	c.members[me].silent = false
	best := int32(-1)
	for _, one := range c.has[piece] {
		if one == me { // it has lost the piece, or never got it
			return netip.AddrPort{}, false
		}
		if h := c.members[one]; !h.silent && (best < 0 || h.sent < c.members[best].sent) {
			best = one
		}
	}
	c.has[piece] = append(c.has[piece], me)
	if best < 0 {
		return netip.AddrPort{}, false
	}
	c.members[best].sent++
	return c.members[best].at, true
}

// silent notes that somebody was sent to a member in vain: nobody else is, until it asks again.
func (c *crowd) silent(failed netip.AddrPort) { c.members[c.member(failed)].silent = true }

func (c *crowd) member(at netip.AddrPort) int32 {
	place := slices.IndexFunc(c.members, func(h helper) bool { return h.at == at })
	if place < 0 {
		place = len(c.members)
		c.members = append(c.members, helper{at: at})
	}
	return int32(place)
}
