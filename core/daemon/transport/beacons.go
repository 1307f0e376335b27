package transport

import (
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"syscall"

	"hb/core"
	"hb/netutil"
	"hb/netutil/datagram"
)

// beaconSocket is reopened whenever the machine's interfaces or addresses change.
type beaconSocket struct {
	listen func([]netutil.Interface) (*datagram.Beacon, error)
	only   []string // interfaces; empty: all
	// socket is nil while no interface can broadcast, on those that it was opened for.
	socket atomic.Pointer[datagram.Beacon]
	on     string
	opened chan struct{} // signals a new socket to the reader
}

// newBeacons returns the beacons of IPv4.
func newBeacons(o *Options) *beaconSocket {
	group, _ := netip.ParseAddr(o.Config.Discover.Multicast) // invalid: none
	port := o.Config.Discover.Port
	listen := func(on []netutil.Interface) (*datagram.Beacon, error) { return datagram.ListenBeacon(port, group, on) }
	return &beaconSocket{listen: listen, only: o.Config.Node.Interface, opened: make(chan struct{}, 1)}
}

// newBeacons6 returns the beacons of IPv6, by which members find each other again after
// their prefix has changed.
func newBeacons6(o *Options) *beaconSocket {
	b, port := newBeacons(o), o.Config.Discover.Port
	b.listen = func(on []netutil.Interface) (*datagram.Beacon, error) { return datagram.ListenBeacon6(port, on) }
	return b
}

// refresh reopens the socket if the interfaces have changed. It returns a *netutil.Absent while
// none can broadcast. Calls must not overlap.
func (b *beaconSocket) refresh() error {
	on, err := netutil.Interfaces(b.only)
	if err != nil {
		return err // what was there may come back as it was
	}
	what := fmt.Sprint(on)
	if what == b.on && b.socket.Load() != nil {
		return nil
	}
	next, err := b.listen(on)
	if err != nil {
		return err
	}
	b.on = what
	if old := b.socket.Swap(next); old != nil {
		_ = old.Close()
	}
	select {
	case b.opened <- struct{}{}:
	default:
	}
	return nil
}

// send sends on every chosen interface.
func (b *beaconSocket) send(data []byte) {
	if socket := b.socket.Load(); socket != nil {
		_ = socket.Send(data) // an interface may be down for a while
	}
}

// read has each socket read until it is closed, and goes on with the next.
func (b *beaconSocket) read(done <-chan struct{}, from func(next func() (datagram.Received, error))) {
	for {
		select {
		case <-b.opened:
		case <-done:
			return
		}
		if socket := b.socket.Load(); socket != nil {
			from(socket.Read)
		}
	}
}

func (b *beaconSocket) close() {
	if socket := b.socket.Load(); socket != nil {
		_ = socket.Close()
	}
}

// listenBeacons opens the socket for beacons of IPv4, and that of IPv6 if ipv6 is set. It
// returns an *netutil.Absent if no interface can send any yet.
func (n *Network) listenBeacons(o *Options, ipv6 bool) error {
	n.beacons = []*beaconSocket{newBeacons(o)}
	err := n.beacons[0].refresh()
	if !ipv6 {
		return err
	}
	n.beacons = append(n.beacons, newBeacons6(o))
	var absent *netutil.Absent
	switch err6 := n.beacons[1].refresh(); {
	case err6 == nil && errors.As(err, &absent):
		return nil
	case err6 != nil && !errors.As(err6, &absent):
		n.env.Log(true, fmt.Sprintf("this node cannot send beacons by IPv6: %v", err6))
	}
	return err
}

// openBeacons opens the sockets for beacons, or logs why there are none yet.
func (n *Network) openBeacons() *core.Fault {
	err := n.listenBeacons(&n.options, n.addr.initial.Addr().Is6())
	var later *netutil.Absent
	var errno syscall.Errno
	switch {
	case err == nil:
		return nil
	case errors.As(err, &later):
		n.env.Log(false, fmt.Sprintf("this node sends no beacons yet, so it finds other members by seeds only: %v", err))
		return nil
	case errors.As(err, &errno):
		at := netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(n.options.Config.Discover.Port))
		return bindFault("UDP", at, err).WithHint("to do without beacons, set beacons = false under [discover] in hb.toml, and name another member with --seed")
	}
	return core.Faultf(core.CodeConfig, "this node cannot send beacons: %v", err).WithHint("to do without beacons, set beacons = false under [discover] in hb.toml, and name another member with --seed")
}
