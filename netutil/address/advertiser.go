package address

import (
	"net/netip"
	"slices"
	"time"

	"hb/netutil/stream"
)

const (
	// acceptedWindows is for how many windows a silent stream that a peer has dialled
	// still shows that the peer reaches its address.
	acceptedWindows = 5
	// maxDoublings limits how often the wait before a move is doubled.
	maxDoublings = 6
)

// A rank says how likely an address is to stay with this machine. Lower is better.
type rank int

const (
	rankStable     rank = iota
	rankExtra           // an IPv4 /32 or secondary address, as VPNs assign, but also keepalived
	rankTemporary       // an IPv6 privacy address (RFC 8981), or one not confirmed as unique
	rankShared          // moves between machines; see Shared
	rankDeprecated      // past its preferred lifetime (RFC 4862)
)

// A localAddr is an address of this machine.
type localAddr struct {
	netip.Prefix
	link  int // the index of its interface
	rank  rank
	inner bool // its interface seems to lead to this machine only; see secluded
}

// localAddrs are the addresses to choose from.
type localAddrs []localAddr

func (all localAddrs) find(a netip.Addr) (localAddr, bool) {
	i := slices.IndexFunc(all, func(l localAddr) bool { return l.Addr() == a })
	if i < 0 {
		return localAddr{}, false
	}
	return all[i], true
}

// substitute returns the address to advertise in place of a, or the zero Addr if there is none.
// That is a itself if its rank is at most accept. Otherwise it is a stable address of the
// same interface and family, preferably in the same network, or failing that a, unless a
// is shared.
func (all localAddrs) substitute(a netip.Addr, accept rank) netip.Addr {
	from, ok := all.find(a)
	switch {
	case !ok:
		return netip.Addr{}
	case from.rank <= accept:
		return a
	}
	var other netip.Addr
	for _, l := range all {
		switch {
		case l.link != from.link || l.rank != rankStable || l.Addr().Is4() != a.Is4() || !l.Addr().IsGlobalUnicast():
		case from.Contains(l.Addr()) || l.Contains(a):
			return l.Addr()
		case !other.IsValid():
			other = l.Addr()
		}
	}
	if other.IsValid() || from.rank == rankShared {
		return other
	}
	return a
}

// Evidence is what a process knows about the addresses at which its peers reach it.
type Evidence struct {
	// Window is how recent a packet must be to count. A peer that reaches the process
	// sends to it several times within it.
	Window   time.Duration
	Contacts []stream.Contact
	// Heard holds the peers whose datagrams have come to the advertised address within Window.
	Heard map[stream.PeerID]bool
	// Home is the best of Homes.Due that peers have just dialled, or the zero Addr.
	Home netip.Addr
}

// An Advertiser keeps the advertised address one at which peers reach this machine.
//
// It gives up an address that is gone or deprecated. Any other move needs a stream on which
// a peer answers at the new address, because a route alone may lead nowhere. And it needs
// one of two reasons, which must last for a window: no peer reaches the current address; or
// a peer that does not reach it answers at Earlier, as when a VPN has come up late.
// The way back from a forced move is in Homes.
type Advertiser struct {
	// Current is the advertised address.
	Current netip.Addr
	// Proven is the advertised address that a peer has dialled last, and Earlier the one
	// before it. Either may be zero.
	Proven, Earlier netip.Addr
	// Homes are the addresses to return to.
	Homes Homes
	// Fallback is the one of them for which Current, on another interface, stands in. It may be zero.
	Fallback netip.Addr

	begun  bool          // step has been called
	last   localAddr     // Current, at the end of the last step
	doubts bool          // the evidence points to another address
	since  time.Duration // when it began to
	failed int           // moves since a peer has last dialled Current; each doubles the wait
}

// Doubts reports whether a move is being considered, so that Check should be called soon.
func (a *Advertiser) Doubts() bool { return a.doubts }

// Weighs reports whether an answer at the local address from could lead to a move, given
// whether any peer reaches Current.
func (a *Advertiser) Weighs(from netip.Addr, reached bool) bool {
	return from.IsGlobalUnicast() && from != a.Current && (!reached || from == a.Proven || from == a.Earlier)
}

// step updates Current and returns the reason, or "" if it stays. Fresh returns what
// Advertise would choose now, or the zero Addr.
func (a *Advertiser) step(now time.Duration, local localAddrs, fresh func() netip.Addr, e Evidence) (why string) {
	from, link, proven := a.Current, a.last.link, a.Proven
	home := a.Homes.step(now, local, e)
	if _, here := local.find(proven); !a.begun && proven.IsValid() && proven != from && !here {
		from, why = proven, "which was missing when the node started"
	} else if why = a.follow(now, local, fresh, e); why == "" && home.IsValid() {
		why = a.move(home, "which was a fallback")
	}
	a.begun = true
	if to, here := local.find(a.Current); here {
		a.last = to
	}
	if from != proven || a.Proven != proven { // it never worked, or was left for a better one
		from = netip.Addr{}
	}
	if why != "" || slices.Contains(a.Homes.Addrs, a.Current) { // a restart may have brought it back
		a.moved(now, from, link)
	}
	return why
}

// moved updates Homes and Fallback after a move from an interface. Home is the old address, if
// the node was forced off it.
func (a *Advertiser) moved(now time.Duration, home netip.Addr, link int) {
	returned := a.Homes.record(now, home, a.Current)
	if returned { // it stays a home, even if it fails before a peer has dialled it
		a.Proven, a.Earlier = a.Current, netip.Addr{}
	}
	if !slices.Contains(a.Homes.Addrs, a.Fallback) {
		a.Fallback = netip.Addr{}
	}
	if renumbered := link == a.last.link || a.last.Contains(home); !returned && !renumbered && !a.Fallback.IsValid() {
		a.Fallback = home
	}
}

// follow is like step, but only leaves an address that does not work.
func (a *Advertiser) follow(now time.Duration, local localAddrs, fresh func() netip.Addr, e Evidence) (why string) {
	reached, dialled, answers := e.weigh(local, a.Current)
	if to, why := a.replacement(local, fresh, reached); to.IsValid() {
		return a.move(to, why)
	}
	if dialled {
		a.failed = 0
		if a.Proven != a.Current {
			a.Proven, a.Earlier = a.Current, a.Proven
		}
	}
	to, why := mostAnswered(answers), "at which no member reaches it"
	if reached {
		to, why = a.former(answers), "at which only some members reach it"
	}
	switch {
	case !to.IsValid():
		if reached || now-a.since > acceptedWindows*e.Window<<a.failed {
			a.doubts = false
		}
	case !a.doubts:
		a.doubts, a.since = true, now
	case now-a.since >= e.Window<<a.failed:
		if reached { // forget Current, lest peers in two networks pull the address to and fro
			a.Proven, a.Earlier = to, netip.Addr{}
		}
		a.failed = min(a.failed+1, maxDoublings)
		return a.move(to, why)
	}
	return ""
}

// replacement returns the address that takes the place of Current without evidence, if any.
func (a *Advertiser) replacement(local localAddrs, fresh func() netip.Addr, reached bool) (to netip.Addr, why string) {
	current, here := local.find(a.Current)
	switch {
	case !here, current.inner && !reached && a.Current != a.Proven:
		if l, ok := local.find(fresh()); ok && !l.inner {
			to = local.substitute(l.Addr(), rankExtra)
		}
		if here {
			return to, "which leads to this machine only"
		}
		return to, "which is gone"
	case local.substitute(a.Current, rankShared) != a.Current:
		to = local.substitute(a.Current, rankShared)
		if l, ok := local.find(fresh()); ok && l.link == current.link && l.rank == rankStable && l.Addr().Is4() == to.Is4() {
			to = l.Addr() // of several new prefixes, the one that leads to the peers
		}
	}
	return to, "which is deprecated"
}

// former returns the address that peers have dialled before Current, if one answers there.
func (a *Advertiser) former(answers map[netip.Addr]int) netip.Addr {
	for _, before := range []netip.Addr{a.Proven, a.Earlier} {
		if answers[before] > 0 {
			return before
		}
	}
	return netip.Addr{}
}

func (a *Advertiser) move(to netip.Addr, why string) string {
	a.Current, a.doubts = to, false
	return why
}

// weigh reports whether any peer reaches current, and whether one has dialled it. For each
// other address, it counts the peers that answer there and do not reach current.
func (e Evidence) weigh(local localAddrs, current netip.Addr) (reached, dialled bool, answers map[netip.Addr]int) {
	// A stream within this machine proves nothing. There are such when a peer advertises
	// an address that this machine has too, as that of a NAT card.
	contacts := slices.DeleteFunc(slices.Clone(e.Contacts), func(c stream.Contact) bool {
		_, own := local.find(c.Remote)
		return own || c.Remote == c.Local
	})
	dialler := map[stream.PeerID]bool{}
	for _, c := range contacts {
		if c.Accepted && c.Local == current && c.Idle < acceptedWindows*e.Window {
			dialler[c.Peer] = true
		}
	}
	answers, counted := map[netip.Addr]int{}, map[stream.Contact]bool{}
	for _, c := range contacts {
		accept := rankExtra // the kernel has chosen it for the route
		if c.Accepted {
			accept = rankStable // the peer may have dialled a floating address
		}
		at := stream.Contact{Peer: c.Peer, Local: local.substitute(c.Local, accept)}
		if c.Idle < e.Window && !e.Heard[c.Peer] && !dialler[c.Peer] && at.Local.IsGlobalUnicast() && at.Local != current && !counted[at] {
			counted[at] = true
			answers[at.Local]++
		}
	}
	return len(e.Heard) > 0 || len(dialler) > 0, len(dialler) > 0, answers
}

// mostAnswered returns the address with the highest count, and of equals the lowest.
func mostAnswered(answers map[netip.Addr]int) (best netip.Addr) {
	for a, n := range answers {
		if n > answers[best] || n == answers[best] && a.Less(best) {
			best = a
		}
	}
	return best
}
