package address

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"hb/netutil"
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
	// Proven is an address at which others have reached this machine before. It comes
	// before all others if the machine still has it, and it is not a floating one.
	Proven netip.Addr
}

// Advertise chooses the address: private IPv4, then public, then any other but
// link-local, then IPv6; among equals the one that the kernel would send from to the
// world outside. Addresses that lead to this machine itself only, such as docker0's,
// come last of all. Loopback is only given when it was asked for. Without any address the
// error is an *Absent.
func Advertise(w Wanted) (netip.Addr, error) {
	chosen, err := netutil.Interfaces(w.Only)
	if err != nil {
		return netip.Addr{}, err
	}
	outer, inner, err := splitHostOnly(chosen)
	if err != nil {
		return netip.Addr{}, err
	}
	local, err := listLocal(outer, inner, w.IPv4)
	if err != nil {
		return netip.Addr{}, err
	}
	if a := w.known(local); a.IsValid() {
		return a, nil
	}
	outward := SourceTo(netip.AddrFrom4([4]byte{203, 0, 113, 1})) // documentation's own (RFC 5737)
	for _, among := range [][]netutil.Interface{outer, inner} {
		for _, text := range []string{privateAddrs, publicAddrs, otherAddrs, public6Addrs} {
			if w.IPv4 && text == public6Addrs {
				continue
			}
			words, err := netutil.Expand(text)
			if err != nil {
				return netip.Addr{}, err
			}
			if best, ok := pick(local.sortByRank(strings.Fields(words)), among, outward); ok {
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
		return netip.Addr{}, netutil.Absentf("no interface but loopback is up")
	}
	return netip.Addr{}, netutil.Absentf("no interface that is up has an address to give to others (up: %s)", netutil.Names(chosen))
}

// known returns the address that follows from Proven or Toward, or the zero Addr.
func (w Wanted) known(local localAddrs) netip.Addr {
	if w.Proven.IsValid() && local.substitute(w.Proven, rankStable) == w.Proven {
		return w.Proven
	}
	for _, to := range w.Toward {
		from, accept := SourceTo(to), rankExtra
		if from == to {
			accept = rankStable // it may be a floating address that is here at the moment
		}
		if l, ok := local.find(local.substitute(from, accept)); ok && !l.inner && !from.IsLoopback() {
			return l.Addr()
		}
	}
	return netip.Addr{}
}

// Check reads the machine's addresses and updates Current, within the limits of w.Only and
// w.IPv4. It returns why it has left the old address, as a relative clause, or "" if it has
// not. Now is the time on a monotonic clock.
func (a *Advertiser) Check(now time.Duration, w Wanted, e Evidence) (why string, err error) {
	chosen, err := netutil.Interfaces(w.Only)
	if err != nil {
		return "", err
	}
	outer, inner, err := splitHostOnly(chosen)
	if err != nil {
		return "", err
	}
	local, err := listLocal(outer, inner, w.IPv4)
	if err != nil {
		return "", err
	}
	fresh := func() netip.Addr {
		best, _ := Advertise(w) // without one, Current stays: an interface may be gone for a moment
		return best
	}
	return a.step(now, local, fresh, e), nil
}

// splitHostOnly tells interfaces that lead out from those that only exist here.
func splitHostOnly(chosen []netutil.Interface) (outer, inner []netutil.Interface, err error) {
	hidden, err := hostOnlyLinks()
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
func pick(words []string, chosen []netutil.Interface, preferred netip.Addr) (best netip.Addr, ok bool) {
	for _, word := range words {
		on := slices.ContainsFunc(chosen, func(i netutil.Interface) bool { return !i.Loopback && i.Matches(word) })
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

// listLocal returns the addresses of some interfaces, without those of IPv6 if ipv4 is set.
func listLocal(outer, inner []netutil.Interface, ipv4 bool) (all localAddrs, err error) {
	addrs, err := listAddresses(nil, netlink.FAMILY_ALL)
	for _, a := range addrs {
		p, ok := prefixOf(a.IPNet)
		its := func(i netutil.Interface) bool { return i.Index == a.LinkIndex }
		l := localAddr{Prefix: p, link: a.LinkIndex, inner: slices.ContainsFunc(inner, its)}
		switch {
		case !ok, ipv4 && p.Addr().Is6(), !l.inner && !slices.ContainsFunc(outer, its):
			continue
		case a.Flags&unix.IFA_F_DEPRECATED != 0:
			l.rank = rankDeprecated
		case isShared(a):
			l.rank = rankShared
		case p.Addr().Is6() && a.Flags&(unix.IFA_F_TEMPORARY|unix.IFA_F_TENTATIVE|unix.IFA_F_DADFAILED) != 0:
			l.rank = rankTemporary
		case p.Addr().Is4() && (a.Flags&unix.IFA_F_SECONDARY != 0 || p.IsSingleIP()):
			l.rank = rankExtra
		}
		all = append(all, l)
	}
	return all, err
}

// sortByRank sorts addresses by rank, so that those which may be gone tomorrow, or on another
// machine, come last.
func (all localAddrs) sortByRank(words []string) []string {
	ranks := map[string]rank{}
	for _, l := range all {
		ranks[l.Addr().String()] = l.rank
	}
	slices.SortStableFunc(words, func(a, b string) int { return cmp.Compare(ranks[a], ranks[b]) })
	return words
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
