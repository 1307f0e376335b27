package hostlist

import (
	"net/netip"
	"strings"
)

// ParseAddress parses IP or IP:PORT. An IPv6 address may have a zone, and may stand in brackets
// without a port, too. The port is 0 if the word has none.
func ParseAddress(word string) (at netip.AddrPort, ok bool) {
	if addr, err := netip.ParseAddr(word); err == nil {
		return netip.AddrPortFrom(addr, 0), true
	}
	if strings.HasSuffix(word, "]") {
		word += ":0"
	} else if strings.HasSuffix(strings.TrimRight(word, "0"), ":") { // an explicit port 0 would pass for none
		return at, false
	}
	at, err := netip.ParseAddrPort(word)
	return at, err == nil
}
