package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"hb/core/text/hostlist"
)

// SplitHost splits HOST[:PORT], and supplies the default port. An IPv6 address may stand in brackets
// without a port, too. It checks neither part, and returns a word of another form as the host.
func SplitHost(word string) (host, port string) {
	if at, ok := hostlist.ParseAddress(word); ok && at.Port() == 0 {
		return at.Addr().String(), strconv.Itoa(Port)
	}
	host, port, err := net.SplitHostPort(word)
	if err != nil {
		return word, strconv.Itoa(Port)
	}
	return host, port
}

// CheckHost says why a text can be neither the IP address of one machine nor a host name;
// empty if it can.
func CheckHost(host string) string {
	if addr, err := netip.ParseAddr(host); err == nil {
		if !oneMachine(addr) {
			return "is not the address of one machine"
		}
		return ""
	}
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	if mistypedIPv4(labels) {
		return "is not a valid IP address"
	}
	if len(host) > 253 || slices.ContainsFunc(labels, func(label string) bool {
		return label == "" || len(label) > 63 || label[0] == '-' || strings.ContainsFunc(label, notInName)
	}) {
		return "is no host name or IP address"
	}
	return ""
}

// mistypedIPv4 reports whether the labels of a name are meant as an IPv4 address. The last
// label of a host name is never a number (RFC 1123, section 2.1).
func mistypedIPv4(labels []string) bool {
	number := func(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
	last := labels[len(labels)-1]
	if len(labels) == 4 && number(labels[0]) && number(labels[1]) && number(labels[2]) {
		return number(last[:min(len(last), 1)]) || len(last) == 1 // 10.0.0.1o, 10.0.0.l
	}
	return number(last)
}

func oneMachine(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	return !addr.IsUnspecified() && !addr.IsMulticast() && !isBroadcast(addr)
}

func isBroadcast(addr netip.Addr) bool {
	return addr.Unmap() == netip.AddrFrom4([4]byte{255, 255, 255, 255})
}

// covers reports whether a socket at one address also takes what is sent to another one on
// the same port. The kernel refuses to bind both.
func covers(wide, narrow netip.Addr) bool {
	wide, narrow = wide.Unmap(), narrow.Unmap()
	return wide == narrow || wide.IsUnspecified() && (wide.Is6() || narrow.Is4())
}

// binds parses Bind. Port 0 means the port of the address before, as it does for the node.
func (n *Node) binds() (all []netip.AddrPort) {
	port := uint16(0)
	for _, text := range n.Bind {
		at, err := netip.ParseAddrPort(text)
		if err != nil {
			continue // the key's own check reports it
		}
		if at.Port() != 0 {
			port = at.Port()
		}
		all = append(all, netip.AddrPortFrom(at.Addr(), port))
	}
	return all
}

// MergeBinds replaces the addresses in Bind that another one includes, and returns a
// sentence for each. If the first is replaced, it is still the one that is advertised.
func (n *Node) MergeBinds() (notes []string) {
	all := n.binds()
	var merged []string
	for i, at := range all {
		widest := at
		for _, other := range all {
			if other.Port() == at.Port() && covers(other.Addr(), widest.Addr()) {
				widest = other
			}
		}
		switch {
		case widest != at:
			notes = append(notes, fmt.Sprintf("bind: %v includes %v, so the node listens on %v alone", widest, at, widest))
			if i == 0 && len(n.Advertise) == 0 && oneMachine(at.Addr()) && !at.Addr().IsLoopback() {
				n.Advertise = []string{at.Addr().String()}
			}
		case slices.Contains(all[:i], at):
			notes = append(notes, fmt.Sprintf("bind: %v is named twice", at))
		}
		if !slices.Contains(merged, widest.String()) {
			merged = append(merged, widest.String())
		}
	}
	if len(notes) > 0 {
		n.Bind = merged
	}
	return notes
}

// portClashes reports other sockets of the node that need a port of node.bind.
func (r *reader) portClashes() {
	c := r.config
	binds := c.Node.binds()
	metrics, err := netip.ParseAddrPort(c.Metrics.Listen)
	if i := slices.IndexFunc(binds, func(at netip.AddrPort) bool {
		return err == nil && at.Port() == metrics.Port() && (covers(at.Addr(), metrics.Addr()) || covers(metrics.Addr(), at.Addr()))
	}); i >= 0 {
		r.report("metrics.listen", fmt.Sprintf("%q is taken by node.bind, %v", c.Metrics.Listen, binds[i]), "expected another port")
	}
	if !c.Discover.Beacons || len(binds) == 0 || binds[0].Addr().IsLoopback() {
		return // no beacons
	}
	if i := slices.IndexFunc(binds, func(at netip.AddrPort) bool {
		return int(at.Port()) == c.Discover.Port && (at.Addr().Unmap().Is4() || at.Addr().IsUnspecified())
	}); i >= 0 {
		key := "discover.port"
		if _, set := r.places[key]; !set {
			key = "node.bind"
		}
		r.report(key, fmt.Sprintf("port %d is both discover.port and that of %v", c.Discover.Port, binds[i]), "expected two ports, or beacons = false under [discover]")
	}
}
