package netutil

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// A rank says how likely an address is to stay with this machine. Lower is better.
type rank int

const (
	rankStable     rank = iota
	rankSingle          // an IPv4 /32, as VPNs assign, but also keepalived
	rankTemporary       // an IPv6 privacy address (RFC 8981), or a secondary IPv4 address
	rankDeprecated      // past its preferred lifetime (RFC 4862), or not confirmed as unique
	rankShared          // moves between machines; see Shared
)

// A localAddr is an address of this machine.
type localAddr struct {
	netip.Prefix
	link int // the index of its interface
	rank rank
}

// localAddrs returns the addresses of all interfaces.
func localAddrs() ([]localAddr, error) {
	addrs, err := listAddresses(nil, netlink.FAMILY_ALL)
	var all []localAddr
	for _, a := range addrs {
		p, ok := prefixOf(a.IPNet)
		l := localAddr{Prefix: p, link: a.LinkIndex}
		switch {
		case !ok:
			continue
		case isShared(a):
			l.rank = rankShared
		case a.Flags&(unix.IFA_F_DEPRECATED|unix.IFA_F_TENTATIVE|unix.IFA_F_DADFAILED) != 0:
			l.rank = rankDeprecated
		case a.Flags&(unix.IFA_F_SECONDARY|unix.IFA_F_TEMPORARY) != 0:
			l.rank = rankTemporary
		case p.Addr().Is4() && p.IsSingleIP():
			l.rank = rankSingle
		}
		all = append(all, l)
	}
	return all, err
}

// routing is what the choice of an address depends on. A route is given by its source
// address. The sequences are lazy, because the first route usually decides.
type routing struct {
	local          []localAddr // the addresses to choose from
	current        netip.Addr  // the address that is advertised now, if any
	defaults       []netip.Addr
	seeds, members iter.Seq[netip.Addr]
}

// choose returns the address at which the routes to the other machines begin, or the zero
// Addr if neither they nor the current address decide.
//
// The current address stays while one route begins there, so a machine in several networks
// does not alternate between them. Seeds count before members, which may advertise wrong
// addresses themselves. A seed behind the default route does not overrule the members,
// because that route also leads to seeds that no longer exist.
func (r routing) choose() netip.Addr {
	seed, source := r.follow(r.seeds)
	if seed.IsValid() && (seed == r.current || !slices.Contains(r.defaults, source)) {
		return seed
	}
	member, _ := r.follow(r.members)
	return cmp.Or(member, seed, r.addrFor(r.current))
}

// follow returns the current address if one of the routes leads to it, and otherwise the
// address for the first usable route. It also returns that route's source.
func (r routing) follow(sources iter.Seq[netip.Addr]) (addr, source netip.Addr) {
	for s := range sources {
		switch a := r.addrFor(s); {
		case !a.IsValid():
		case a == r.current:
			return a, s
		case !addr.IsValid():
			addr, source = a, s
		}
	}
	return addr, source
}

// addrFor returns the address to advertise for a route that begins at source, or the zero
// Addr. A source that will not last is replaced by a better address of its interface.
func (r routing) addrFor(source netip.Addr) netip.Addr {
	i := slices.IndexFunc(r.local, func(l localAddr) bool { return l.Addr() == source })
	if i < 0 {
		return netip.Addr{}
	}
	from := r.local[i]
	best := from
	for _, l := range r.local {
		switch {
		case l.link != from.link || l.Addr().Is4() != source.Is4() || !l.Addr().IsGlobalUnicast():
		case from.rank > rankSingle && l.rank < best.rank:
			best = l
		case l.rank != best.rank:
		case from.Contains(l.Addr()) && (l.Addr() == r.current || !from.Contains(best.Addr())):
			best = l // among equals the source's network, and there the current address
		}
	}
	if best.rank == rankShared {
		return netip.Addr{}
	}
	return best.Addr()
}
