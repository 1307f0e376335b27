package address

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// sharedLifetime is the most seconds for which the kernel is given a shared address.
// It tells such an address from a machine's own, which is permanent or leased for longer.
const sharedLifetime = 10

// Shared is an address that several machines can have, one at a time. The kernel is
// given it for a few seconds, again and again, so it expires where nobody renews it.
// The interface is looked up by name each time, since it may be created again.
type Shared struct {
	prefix netip.Prefix
	name   string // of the interface
	added  bool   // Set has given it to the kernel
	flags  int    // with which it did
}

// ErrNoInterface reports a name that no interface has.
var ErrNoInterface = errors.New("there is no such interface")

// A LinkError says why an interface cannot serve a shared address at present.
type LinkError struct{ error }

// OpenShared checks that an address suits an interface: it is in one of the
// interface's networks, or it is a single address that is routed there.
func OpenShared(prefix netip.Prefix, name string) (*Shared, error) {
	s := &Shared{prefix: prefix, name: name}
	v, err := s.inspect()
	if err != nil {
		return nil, err
	}
	for _, network := range append(v.networks, prefix) {
		if network.Addr().Is4() && network.Bits() < 31 && network.Contains(prefix.Addr()) &&
			(!network.Contains(prefix.Addr().Next()) || !network.Contains(prefix.Addr().Prev())) {
			return nil, fmt.Errorf("%s is the network or broadcast address of %s", prefix.Addr(), network.Masked())
		}
	}
	return s, s.suits(v)
}

// Addr returns the address.
func (s *Shared) Addr() netip.Addr { return s.prefix.Addr() }

// view is the state of the interface at one moment.
type view struct {
	link     netlink.Link
	networks []netip.Prefix // of the machine's own addresses there
	present  *netlink.Addr  // the shared address, if the kernel has it
	others   bool           // there are secondary addresses in its network
}

func (s *Shared) inspect() (view, error) {
	link, err := netlink.LinkByName(s.name)
	if errors.As(err, new(netlink.LinkNotFoundError)) {
		err = ErrNoInterface
	}
	if err != nil {
		return view{}, err
	}
	addrs, err := listAddresses(link, s.family())
	v := view{link: link}
	for _, a := range addrs {
		p, ok := prefixOf(a.IPNet)
		switch {
		case !ok:
		case p.Addr() == s.Addr():
			v.present = &a
		case !isShared(a) && !slices.Contains(v.networks, p.Masked()):
			v.networks = append(v.networks, p.Masked())
		}
		v.others = v.others || a.Flags&unix.IFA_F_SECONDARY != 0 && p.Masked() == s.prefix.Masked() && p.Addr() != s.Addr()
	}
	return v, err
}

func (s *Shared) family() int {
	if s.Addr().Is4() {
		return netlink.FAMILY_V4
	}
	return netlink.FAMILY_V6
}

// listAddresses lists the addresses of a link, or of all with nil. A listing during which
// any address changed may lack some. Where they change all the time no listing is
// undisturbed, so the result is then the union of several.
func listAddresses(link netlink.Link, family int) (all []netlink.Addr, err error) {
	for range 4 {
		addrs, err := netlink.AddrList(link, family)
		if !errors.Is(err, netlink.ErrDumpInterrupted) {
			return addrs, err
		}
		all = append(all, addrs...)
	}
	return all, nil
}

func isShared(a netlink.Addr) bool {
	return a.Flags&unix.IFA_F_PERMANENT == 0 && uint32(a.ValidLft) <= sharedLifetime
}

func prefixOf(n *net.IPNet) (netip.Prefix, bool) {
	addr, ok := netip.AddrFromSlice(n.IP)
	ones, _ := n.Mask.Size()
	return netip.PrefixFrom(addr.Unmap(), ones), ok
}

// suits returns an error unless the interface's own addresses allow the shared one.
func (s *Shared) suits(v view) error {
	switch {
	case v.present != nil && v.present.Flags&unix.IFA_F_PERMANENT != 0:
		return fmt.Errorf("%s has the address %s permanently, from its own configuration", s.name, s.Addr())
	case v.present != nil && !isShared(*v.present):
		return fmt.Errorf("%s has the address %s from another source, such as DHCP", s.name, s.Addr())
	case s.prefix.IsSingleIP(), slices.ContainsFunc(v.networks, s.prefix.Overlaps):
		return nil
	case len(v.networks) == 0:
		return fmt.Errorf("%s has no other address of that kind", s.name)
	}
	return fmt.Errorf("%s does not belong to a network of %s, which is in %v", s.Addr(), s.name, v.networks)
}

// Check returns a LinkError unless the interface exists, is up, has a carrier, and has
// the machine's own address.
func (s *Shared) Check() error {
	_, err := s.check()
	return err
}

func (s *Shared) check() (view, error) {
	v, err := s.inspect()
	switch {
	case err != nil:
		err = fmt.Errorf("%s: %w", s.name, err)
	case v.link.Attrs().RawFlags&unix.IFF_UP == 0:
		err = fmt.Errorf("%s is down", s.name)
	case v.link.Attrs().RawFlags&unix.IFF_LOWER_UP == 0:
		err = fmt.Errorf("%s has no carrier", s.name)
	default:
		err = s.suits(v)
	}
	if err != nil {
		return v, LinkError{err}
	}
	return v, nil
}

// Set gives the address to the kernel for at most a time, and reports whether programs can
// use it. An IPv6 address is usable only after duplicate address detection (RFC 4862),
// which Set begins again if it has failed.
func (s *Shared) Set(valid time.Duration) (usable bool, err error) {
	v, err := s.check()
	if err != nil {
		return false, err
	}
	if v.present != nil && v.present.Flags&unix.IFA_F_DADFAILED != 0 {
		if err := s.Remove(); err != nil {
			return false, err
		}
	}
	usable = v.present != nil && v.present.Flags&(unix.IFA_F_TENTATIVE|unix.IFA_F_DADFAILED) == 0
	// The kernel counts whole seconds, and is usually up to a third of one late.
	seconds := min(int((valid-300*time.Millisecond)/time.Second), sharedLifetime)
	if seconds < 1 {
		return usable, nil
	}
	if !s.added {
		s.flags = s.routeFlags(v)
	}
	addr := s.addr()
	addr.ValidLft, addr.Flags = seconds, s.flags
	if s.Addr().Is4() { // an IPv6 address stays deprecated, so that the machine does not send from it
		addr.PreferedLft, usable = seconds, true
	}
	if err := netlink.AddrReplace(v.link, addr); err != nil {
		return false, fmt.Errorf("cannot give the address %s to %s: %w", s.prefix, s.name, err)
	}
	s.added = true
	return usable, nil
}

// routeFlags keeps an IPv6 address away from a route to its network that the machine
// has already. The route would get the address's lifetime, and be removed with it.
func (s *Shared) routeFlags(v view) int {
	if s.Addr().Is4() {
		return 0
	}
	routes, err := netlink.RouteList(v.link, netlink.FAMILY_V6)
	exists := slices.ContainsFunc(routes, func(r netlink.Route) bool {
		return r.Dst != nil && r.Dst.String() == s.prefix.Masked().String()
	})
	if exists || err != nil {
		return unix.IFA_F_NOPREFIXROUTE
	}
	return 0
}

func (s *Shared) addr() *netlink.Addr {
	return &netlink.Addr{IPNet: &net.IPNet{IP: s.Addr().AsSlice(), Mask: net.CIDRMask(s.prefix.Bits(), s.Addr().BitLen())}}
}

// Remove removes the address if Set has added it, and no other.
func (s *Shared) Remove() (err error) {
	if !s.added {
		return nil
	}
	s.added = false
	v, err := s.inspect()
	switch {
	case errors.Is(err, ErrNoInterface):
		return nil
	case err != nil:
		return fmt.Errorf("cannot remove the address %s from %s: %w", s.prefix, s.name, err)
	case v.present == nil || !isShared(*v.present):
		return nil
	case s.Addr().Is4() && v.others && v.present.Flags&unix.IFA_F_SECONDARY == 0:
		// The kernel removes the secondary addresses with a primary one, unless it promotes them.
		setting := "/proc/sys/net/ipv4/conf/" + s.name + "/promote_secondaries"
		before, err := os.ReadFile(setting)
		if err == nil {
			err = os.WriteFile(setting, []byte("1"), 0)
		}
		if err != nil {
			return errors.Join(s.delete(v), fmt.Errorf("other addresses of %s may be gone with %s: %w", s.name, s.Addr(), err))
		}
		return errors.Join(s.delete(v), os.WriteFile(setting, before, 0))
	}
	return s.delete(v)
}

func (s *Shared) delete(v view) error {
	if err := netlink.AddrDel(v.link, s.addr()); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
		return fmt.Errorf("cannot remove the address %s from %s: %w", s.prefix, s.name, err)
	}
	return nil
}
