package netutil

import (
	"net"
	"net/netip"
	"slices"
)

// IsHere says whether an interface of this machine that is up has an address.
func IsHere(a netip.Addr) bool {
	all, err := systemInterfaces()
	return err != nil || a.IsLoopback() || on(all, a)
}

func on(all []Interface, a netip.Addr) bool {
	return slices.ContainsFunc(all, func(i Interface) bool {
		return slices.ContainsFunc(i.Addrs, func(p netip.Prefix) bool { return p.Addr() == a })
	})
}

// DropHomeless ends the streams that were dialled from an address which this machine has
// no more. Nothing that is sent back arrives there, but the kernel would go on trying
// until stallLimit; the next frame dials anew, from an address that there is.
func (g *Guard) DropHomeless() {
	all, err := systemInterfaces()
	if g == nil || err != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for conn := range g.out {
		from := conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("")
		if !from.IsLoopback() && !on(all, from) {
			sever(conn)
		}
	}
}
