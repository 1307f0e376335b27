package proxy

import (
	"crypto/sha256"
	"net/netip"
)

// Alias returns an address that stands for a HOST:PORT which only the proxy can resolve. It lies
// in 100::/64, which no host has (RFC 6666).
func Alias(hostPort string) netip.AddrPort {
	sum := sha256.Sum256([]byte(hostPort))
	addr := [16]byte{0: 1}
	copy(addr[8:], sum[:])
	return netip.AddrPortFrom(netip.AddrFrom16(addr), 1)
}

// IsAlias reports whether Alias has made an address.
func IsAlias(addr netip.AddrPort) bool {
	return netip.PrefixFrom(netip.AddrFrom16([16]byte{0: 1}), 64).Contains(addr.Addr())
}
