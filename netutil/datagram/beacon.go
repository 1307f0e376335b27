package datagram

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/netutil"
)

// Beacon is a socket for broadcast and multicast on chosen interfaces. Several
// on one machine may share the port, and each hears everything. One goroutine
// reads it; another may send.
type Beacon struct {
	conn  *net.UDPConn
	raw   syscall.RawConn
	group netip.Addr // invalid: no multicast
	out   []destination
	in    map[int]bool // indexes of the interfaces it hears; nil: all
	buf   [maxDatagram]byte
	oob   [256]byte
}

// destination is an interface and an address to which each beacon is sent.
type destination struct {
	ifindex int
	to      netip.AddrPort
}

// ListenBeacon listens and sends on a port of the given interfaces, by broadcast
// and, if group is valid, by multicast. An interface without an IPv4 address is
// passed over; having none left is an *Absent, and an IPv6 group another error.
func ListenBeacon(port int, group netip.Addr, on []netutil.Interface) (*Beacon, error) {
	return openBeacon(port, port, group, on)
}

// ListenBeacon6 is ListenBeacon for IPv6. It sends to all nodes on each link (ff02::1),
// which works whatever prefixes they have.
func ListenBeacon6(port int, on []netutil.Interface) (*Beacon, error) {
	b := &Beacon{}
	for _, i := range on {
		if i.Multicast {
			b.out = append(b.out, destination{i.Index, netip.AddrPortFrom(netip.IPv6LinkLocalAllNodes(), uint16(port))})
		}
	}
	if len(b.out) == 0 {
		return nil, netutil.Absentf("none of the interfaces (%s) can multicast", netutil.Names(on))
	}
	share := func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) }
	if err := b.listen("udp6", port, share); err != nil {
		return nil, err
	}
	return b, nil
}

// DialBeacon sends like ListenBeacon, but from a free port: it hears the answers
// to what it sent, whichever way they come, and no beacons.
func DialBeacon(port int, group netip.Addr, on []netutil.Interface) (*Beacon, error) {
	b, err := openBeacon(0, port, group, on)
	if err == nil {
		b.in = nil
	}
	return b, err
}

// openBeacon listens on one port and sends to another.
func openBeacon(own, port int, group netip.Addr, on []netutil.Interface) (*Beacon, error) {
	if group.IsValid() && !(group.Is4() && group.IsMulticast()) {
		return nil, fmt.Errorf("%v is not an IPv4 multicast group, and beacons are IPv4", group)
	}
	b := &Beacon{group: group}
	for _, i := range on {
		b.out = append(b.out, b.destinations(i, port)...)
	}
	if len(b.out) == 0 {
		if len(on) == 0 {
			return nil, netutil.Absentf("no interface but loopback is up")
		}
		return nil, netutil.Absentf("none of the interfaces (%s) can broadcast over IPv4", netutil.Names(on))
	}
	if err := b.listen("udp4", own, func(fd int) error { return setBeaconOptions(fd, own != 0) }); err != nil {
		return nil, err
	}
	return b, b.join(on)
}

// listen opens the socket on the wildcard address, for the interfaces of b.out.
func (b *Beacon) listen(network string, port int, options func(fd int) error) error {
	lc := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error { return netutil.Control(c, options) }}
	pc, err := lc.ListenPacket(context.Background(), network, fmt.Sprintf(":%d", port))
	if err != nil {
		return err
	}
	b.conn, b.in = pc.(*net.UDPConn), map[int]bool{}
	if b.raw, err = b.conn.SyscallConn(); err != nil {
		_ = b.conn.Close()
		return err
	}
	for _, f := range b.out {
		b.in[f.ifindex] = true
	}
	return nil
}

// setBeaconOptions sets what beacons need; shared is for a port that several nodes of a
// machine hear at. A free port that the kernel gives out must not be given to two.
func setBeaconOptions(fd int, shared bool) error {
	if shared {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
			return err
		}
	}
	for _, opt := range [][2]int{
		{unix.SOL_SOCKET, unix.SO_BROADCAST},
		{unix.IPPROTO_IP, unix.IP_PKTINFO},
	} {
		if err := unix.SetsockoptInt(fd, opt[0], opt[1], 1); err != nil {
			return err
		}
	}
	// Only groups that this socket joined, not all that the machine did.
	return unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
}

// join enters the group on each interface that knows multicast. Without it
// broadcast still works, so a kernel that refuses is no reason to stop.
func (b *Beacon) join(on []netutil.Interface) error {
	if !b.group.IsValid() {
		return nil
	}
	return netutil.Control(b.raw, func(fd int) error {
		for _, i := range on {
			if i.Multicast && b.in[i.Index] {
				_ = unix.SetsockoptIPMreqn(fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP,
					&unix.IPMreqn{Multiaddr: b.group.As4(), Ifindex: int32(i.Index)})
			}
		}
		return nil
	})
}

// destinations lists the destinations on one interface.
func (b *Beacon) destinations(i netutil.Interface, port int) []destination {
	var to []netip.Addr
	for _, p := range i.Addrs {
		if p.Addr().Is4() && len(to) == 0 {
			if i.Broadcast {
				to = append(to, netip.AddrFrom4([4]byte{255, 255, 255, 255}))
			}
			if i.Multicast && b.group.IsValid() {
				to = append(to, b.group)
			}
		}
		if subnet, ok := broadcast(p); ok && i.Broadcast {
			to = append(to, subnet)
		}
	}
	var out []destination
	for _, a := range to {
		out = append(out, destination{i.Index, netip.AddrPortFrom(a, uint16(port))})
	}
	return out
}

// Send sends one packet on every interface, to every destination there. The
// error names what failed; the rest was sent.
func (b *Beacon) Send(data []byte) error {
	var failed error
	err := netutil.Control(b.raw, func(fd int) error {
		for _, f := range b.out {
			if err := f.send(fd, data); err != nil {
				failed = errors.Join(failed, fmt.Errorf("beacon to %v: %w", f.to.Addr(), err))
			}
		}
		return nil
	})
	return errors.Join(failed, err)
}

func (f destination) send(fd int, data []byte) error {
	a, port := f.to.Addr(), int(f.to.Port())
	if a.Is6() {
		return unix.Sendto(fd, data, 0, &unix.SockaddrInet6{Port: port, Addr: a.As16(), ZoneId: uint32(f.ifindex)})
	}
	info := unix.PktInfo4(&unix.Inet4Pktinfo{Ifindex: int32(f.ifindex)})
	return unix.Sendmsg(fd, data, info, &unix.SockaddrInet4{Port: port, Addr: a.As4()}, 0)
}

// Read waits for a packet on one of the chosen interfaces, the node's own
// included. It returns net.ErrClosed after Close.
func (b *Beacon) Read() (Received, error) {
	var got Received
	var fatal error
	err := readUntil(b.raw, func(fd uintptr) bool {
		for {
			n, oobn, _, from, err := unix.Recvmsg(int(fd), b.buf[:], b.oob[:], 0)
			switch {
			case err == unix.EAGAIN:
				return false
			case err == unix.EINTR:
			case err != nil:
				fatal = err
				return true
			case b.in == nil || b.in[arrivalInterface(from, b.oob[:oobn])]:
				got = Received{From: addrPort(from), Data: append([]byte(nil), b.buf[:n]...)}
				return true
			}
		}
	})
	if err != nil {
		return Received{}, err
	}
	return got, fatal
}

// arrivalInterface is the index of the interface a packet came in on.
func arrivalInterface(from unix.Sockaddr, oob []byte) int {
	if from, ok := from.(*unix.SockaddrInet6); ok {
		return int(from.ZoneId) // 0 unless it is link-local, as the source of a beacon is
	}
	msgs, err := unix.ParseSocketControlMessage(oob)
	if err != nil {
		return 0
	}
	for _, m := range msgs {
		if m.Header.Level == unix.IPPROTO_IP && m.Header.Type == unix.IP_PKTINFO && len(m.Data) >= 4 {
			return int(int32(binary.NativeEndian.Uint32(m.Data)))
		}
	}
	return 0
}

// Close ends the socket, and a Read that waits.
func (b *Beacon) Close() error { return b.conn.Close() }

// broadcast returns the last address of an IPv4 network; networks of one or two
// addresses have none (RFC 3021).
func broadcast(p netip.Prefix) (netip.Addr, bool) {
	if !p.Addr().Is4() || p.Bits() > 30 {
		return netip.Addr{}, false
	}
	b := p.Masked().Addr().As4()
	for bit := p.Bits(); bit < 32; bit++ {
		b[bit/8] |= 1 << (7 - bit%8)
	}
	return netip.AddrFrom4(b), true
}
