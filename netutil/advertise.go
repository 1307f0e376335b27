package netutil

import (
	"cmp"
	"iter"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// What an address is looked for with, best first, when nobody names one.
// Private addresses come before public ones, since members nearly always share
// a private network. Neither needs a default route, which a rack may not have.
const (
	privateAddrs = `{{ GetAllInterfaces | include "flag" "up" | include "rfc" "1918|6598" | include "type" "IPv4" | sort "size,address" | join "address" " " }}`
	publicAddrs  = `{{ GetAllInterfaces | include "flag" "up" | include "type" "IPv4" | exclude "rfc" "6890" | sort "size,address" | join "address" " " }}`
	otherAddrs   = `{{ GetAllInterfaces | include "flag" "up" | exclude "flag" "loopback" | exclude "rfc" "3927" | include "type" "IPv4" | sort "size,address" | join "address" " " }}`
	public6Addrs = `{{ GetAllInterfaces | include "flag" "up" | include "type" "IPv6" | include "flag" "global unicast" | sort "size,address" | join "address" " " }}`
)

// Wanted says which address of this machine others shall use.
type Wanted struct {
	// Only are the interfaces to choose from, as in Interfaces.
	Only []string
	// IPv4 says that the process hears no IPv6.
	IPv4 bool
	// Toward are the addresses of seeds, and Members those that other members advertise.
	// In both, earlier ones count for more.
	Toward, Members []netip.Addr
	// Current is the address that is advertised now, if any. It is given up only for one
	// that leads to other machines.
	Current netip.Addr
}

// Addresses for documentation (RFC 5737, RFC 9637), to which only a default route leads.
var (
	outside4 = netip.MustParseAddr("203.0.113.1")
	outside6 = netip.MustParseAddr("3fff::1")
)

// Advertise chooses the address at which the routes to the seeds and members begin. If
// there are none, it keeps the current address while the machine has it, and otherwise
// guesses. Without any address the error is an *Absent.
func Advertise(w Wanted) (netip.Addr, error) {
	chosen, err := Interfaces(w.Only)
	if err != nil {
		return netip.Addr{}, err
	}
	outer, inner, err := apart(chosen)
	if err != nil {
		return netip.Addr{}, err
	}
	all, err := localAddrs()
	if err != nil {
		return netip.Addr{}, err
	}
	// A member that advertises an address of this machine is wrong, as with a NAT card that
	// has the same address everywhere. A seed with such an address is this machine.
	members := slices.DeleteFunc(slices.Clone(w.Members), func(a netip.Addr) bool { return on(chosen, a) })
	r := routing{
		current: w.Current, defaults: []netip.Addr{SourceTo(outside4), SourceTo(outside6)},
		seeds: sourcesTo(w.Toward), members: sourcesTo(members),
	}
	for _, l := range all {
		if a := l.Addr(); on(outer, a) && !a.IsLoopback() && (a.Is4() || !w.IPv4 && a.IsGlobalUnicast()) {
			r.local = append(r.local, l)
		}
	}
	if a := r.choose(); a.IsValid() {
		return a, nil
	}
	a, err := guess(w, chosen, outer, inner, all)
	if !w.Current.IsValid() {
		return a, err
	}
	return cmp.Or(r.addrFor(a), w.Current), nil
}

// guess chooses an address by its kind: private IPv4, then public, then any other but
// link-local, then IPv6; among equals the one that the kernel would send from to the
// world outside. Addresses that lead to this machine itself only, such as docker0's,
// come last of all. Loopback is only given when it was asked for.
func guess(w Wanted, chosen, outer, inner []Interface, all []localAddr) (netip.Addr, error) {
	outward := SourceTo(outside4)
	ranks := map[string]rank{}
	for _, l := range all {
		ranks[l.Addr().String()] = l.rank
	}
	if ranks[outward.String()] > rankSingle {
		outward = netip.Addr{}
	}
	for _, among := range [][]Interface{outer, inner} {
		for _, text := range []string{privateAddrs, publicAddrs, otherAddrs, public6Addrs} {
			if w.IPv4 && text == public6Addrs {
				continue
			}
			words, err := Expand(text)
			if err != nil {
				return netip.Addr{}, err
			}
			addrs := strings.Fields(words)
			slices.SortStableFunc(addrs, func(a, b string) int { return cmp.Compare(ranks[a], ranks[b]) })
			if best, ok := pick(addrs, among, outward); ok {
				return best, nil
			}
		}
	}
	for _, i := range chosen {
		if i.Loopback && len(i.Addrs) > 0 {
			return i.Addrs[0].Addr(), nil
		}
	}
	if len(chosen) == 0 {
		return netip.Addr{}, absent("no interface but loopback is up")
	}
	return netip.Addr{}, absent("no interface that is up has an address to give to others (up: %s)", names(chosen))
}

// apart tells interfaces that lead out from those that only exist here.
func apart(chosen []Interface) (outer, inner []Interface, err error) {
	hidden, err := secluded()
	for _, i := range chosen {
		if hidden[i.Index] {
			inner = append(inner, i)
		} else {
			outer = append(outer, i)
		}
	}
	return outer, inner, err
}

// pick takes the preferred address if it is among the words and on a chosen
// interface, else the first word that is.
func pick(words []string, chosen []Interface, preferred netip.Addr) (best netip.Addr, ok bool) {
	for _, word := range words {
		on := slices.ContainsFunc(chosen, func(i Interface) bool { return !i.Loopback && i.answersTo(word) })
		a, err := netip.ParseAddr(word)
		if !on || err != nil {
			continue
		}
		if a == preferred {
			return a, true
		}
		if !ok {
			best, ok = a, true
		}
	}
	return best, ok
}

// sourcesTo yields the source address of the route to each of addrs.
func sourcesTo(addrs []netip.Addr) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for _, a := range addrs {
			if !yield(SourceTo(a)) {
				return
			}
		}
	}
}

// SourceTo is the address the kernel would send from to another machine; invalid
// without a way there. Connecting a UDP socket sends nothing: it only looks up the
// route.
func SourceTo(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}
