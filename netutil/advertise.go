package netutil

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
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
	// Toward are machines that others are known to be at: the address by which this
	// one gets there is the best of all.
	Toward []netip.Addr
}

// Advertise chooses the address: private IPv4, then public, then any other but
// link-local, then IPv6; among equals the one that the kernel would send from to the
// world outside. Addresses that lead to this machine itself only, such as docker0's,
// come last of all. Loopback is only given when it was asked for. Without any address the
// error is an *Absent.
func Advertise(w Wanted) (netip.Addr, error) {
	chosen, err := Interfaces(w.Only)
	if err != nil {
		return netip.Addr{}, err
	}
	outer, inner, err := apart(chosen)
	if err != nil {
		return netip.Addr{}, err
	}
	for _, to := range w.Toward {
		if from := sourceTo(to); from.IsValid() && !(w.IPv4 && from.Is6()) && !from.IsLoopback() && has(outer, from) {
			return from, nil
		}
	}
	outward := sourceTo(netip.AddrFrom4([4]byte{203, 0, 113, 1})) // documentation's own (RFC 5737)
	for _, among := range [][]Interface{outer, inner} {
		for _, text := range []string{privateAddrs, publicAddrs, otherAddrs, public6Addrs} {
			if w.IPv4 && text == public6Addrs {
				continue
			}
			words, err := Expand(text)
			if err != nil {
				return netip.Addr{}, err
			}
			if best, ok := pick(lasting(strings.Fields(words)), among, outward); ok {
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

// LeadsOut says whether an address is on one of the interfaces (as in Interfaces), and
// others can reach this machine there.
func LeadsOut(a netip.Addr, only []string) bool {
	chosen, err := Interfaces(only)
	if err != nil {
		return false
	}
	outer, _, err := apart(chosen)
	return err == nil && has(outer, a)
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

func has(on []Interface, a netip.Addr) bool {
	return slices.ContainsFunc(on, func(i Interface) bool { return i.answersTo(a.String()) })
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

// lasting puts addresses that may be gone tomorrow, or on another machine, behind the
// others: IPv6 ones that change each day for privacy (RFC 8981), and those that were given to
// an interface beside its own, as a shared one is (hb lock --address, keepalived).
func lasting(words []string) []string {
	addrs, err := listAddresses(nil, netlink.FAMILY_ALL)
	if err != nil {
		return words
	}
	passes := map[string]int{}
	for _, a := range addrs {
		const passing = unix.IFA_F_SECONDARY | unix.IFA_F_TEMPORARY | unix.IFA_F_DEPRECATED | unix.IFA_F_DADFAILED
		p, ok := prefixOf(a.IPNet)
		if ok && (a.Flags&passing != 0 || isShared(a) || p.Addr().Is4() && p.IsSingleIP()) {
			passes[p.Addr().String()] = 1
		}
	}
	words = slices.Clone(words)
	slices.SortStableFunc(words, func(a, b string) int { return passes[a] - passes[b] })
	return words
}

// sourceTo is the address the kernel would send from to another machine; invalid
// without a way there. Connecting a UDP socket sends nothing: it only looks up the
// route.
func sourceTo(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}
