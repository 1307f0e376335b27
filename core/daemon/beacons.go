package daemon

import (
	"fmt"
	"net/netip"
	"sync/atomic"

	"hb/netutil"
	"hb/netutil/datagram"
)

// beacons are the socket for beacons. It is for the interfaces and addresses that the
// machine has, and opened anew when those are others.
type beacons struct {
	listen func([]netutil.Interface) (*datagram.Beacon, error)
	only   []string // interfaces; empty: all
	// socket is nil while no interface can broadcast, on those that it was opened for.
	socket atomic.Pointer[datagram.Beacon]
	on     string
	opened chan struct{} // by whom the reader is told of another
}

// newBeacons returns the beacons of IPv4.
func newBeacons(o *Options) *beacons {
	group, _ := netip.ParseAddr(o.Config.Discover.Multicast) // invalid: none
	port := o.Config.Discover.Port
	listen := func(on []netutil.Interface) (*datagram.Beacon, error) { return datagram.ListenBeacon(port, group, on) }
	return &beacons{listen: listen, only: o.Config.Node.Interface, opened: make(chan struct{}, 1)}
}

// newBeacons6 returns the beacons of IPv6, by which members find each other again after
// their prefix has changed.
func newBeacons6(o *Options) *beacons {
	b, port := newBeacons(o), o.Config.Discover.Port
	b.listen = func(on []netutil.Interface) (*datagram.Beacon, error) { return datagram.ListenBeacon6(port, on) }
	return b
}

// look opens the socket if the interfaces are others than before. It gives an
// *netutil.Absent while none can broadcast. Two must not look at a time.
func (b *beacons) look() error {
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
		old.Close()
	}
	select {
	case b.opened <- struct{}{}:
	default:
	}
	return nil
}

// send calls on every chosen interface.
func (b *beacons) send(data []byte) {
	if socket := b.socket.Load(); socket != nil {
		_ = socket.Send(data) // an interface may be down for a while
	}
}

// read has each socket read until it is closed, and goes on with the next.
func (b *beacons) read(done <-chan struct{}, from func(next func() (datagram.Received, error))) {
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

func (b *beacons) close() {
	if socket := b.socket.Load(); socket != nil {
		socket.Close()
	}
}
