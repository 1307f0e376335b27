package netutil

import (
	"net/netip"
	"syscall"
)

// Network returns "tcp4" or "udp4" for an IPv4 address, and otherwise kind. Go would open a
// dual-stack socket for 0.0.0.0, and report mapped addresses.
func Network(kind string, a netip.Addr) string {
	if a.Is4() {
		return kind + "4"
	}
	return kind
}

// Control calls set with the descriptor of a socket.
func Control(c syscall.RawConn, set func(fd int) error) error {
	var inner error
	if err := c.Control(func(fd uintptr) { inner = set(int(fd)) }); err != nil {
		return err
	}
	return inner
}

// Unmap turns an IPv4-mapped address into a plain one.
func Unmap(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}
