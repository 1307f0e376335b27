package doctor

import (
	"errors"
	"io/fs"
	"maps"
	"net/netip"
	"slices"

	"hb/netutil/address"
)

// askARP finds out which machines on the local networks answer for the addresses of this
// node and of other members. Without root it finds none.
func (g *gathering) askARP() {
	members := append(Sample(g.others(), mostProbed), Sample(g.dead(), mostDoors)...)
	if self, known := g.self(); known {
		members = append(members, self)
	}
	g.facts.ARP = map[netip.Addr][]string{}
	for _, link := range g.facts.Links {
		var near []netip.Addr
		for _, m := range members {
			if m.Address == nil {
				continue
			}
			at, err := netip.ParseAddrPort(*m.Address)
			if err == nil && at.Addr().Is4() && slices.ContainsFunc(link.Addrs, func(p netip.Prefix) bool { return p.Contains(at.Addr()) }) {
				near = append(near, at.Addr())
			}
		}
		if link.Loopback || !link.Up || len(near) == 0 {
			continue
		}
		owners, err := address.ARPOwners(link.Name, near)
		if err == nil {
			maps.Copy(g.facts.ARP, owners)
		}
		g.facts.ARPDenied = errors.Is(err, fs.ErrPermission)
	}
}
