package address

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Announce tells the neighbours that the address is here now: by a gratuitous ARP (RFC
// 5944, 4.6) or an unsolicited neighbour advertisement (RFC 4861, 7.2.6).
func (s *Shared) Announce() error {
	n, err := s.neighbours()
	switch {
	case err != nil || len(n.link.HardwareAddr) == 0: // loopback, or a tunnel: nobody asks
	case s.Addr().Is4():
		var fd int
		if fd, err = n.arpSocket(); err == nil {
			err = n.sendARP(fd, s.Addr())
			closeSocket(fd)
		}
	default:
		err = n.advertise()
	}
	if err != nil {
		return fmt.Errorf("cannot announce %s on %s: %w", s.Addr(), s.name, err)
	}
	return nil
}

// Probe returns an error if another machine answers for an IPv4 address. For IPv6 the
// kernel asks, after Set. Probe may run beside the other methods.
func (s *Shared) Probe() error {
	if n, err := s.neighbours(); err == nil && s.Addr().Is4() { // Check reports the error
		if who, taken := n.probe(); taken {
			return fmt.Errorf("%s is in use: %s answers for it", s.Addr(), who)
		}
	}
	return nil
}

// neighbours talks to the other machines on a link about an address.
type neighbours struct {
	link *netlink.LinkAttrs
	addr netip.Addr
}

func (s *Shared) neighbours() (neighbours, error) {
	link, err := netlink.LinkByName(s.name)
	if err != nil {
		return neighbours{}, err
	}
	return neighbours{link.Attrs(), s.Addr()}, nil
}

const (
	arpRequest = 1
	arpLength  = 28
)

func (n neighbours) arpSocket() (int, error) {
	protocol := binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, unix.ETH_P_ARP))
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, int(protocol))
	if err != nil {
		return -1, fmt.Errorf("no socket for ARP: %w", err)
	}
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocol, Ifindex: n.link.Index}); err != nil {
		closeSocket(fd)
		return -1, fmt.Errorf("no socket for ARP on %s: %w", n.link.Name, err)
	}
	return fd, nil
}

// sendARP asks all who has the address. From the address itself that is a gratuitous ARP;
// from 0.0.0.0 a probe (RFC 5227), which changes nobody's table.
func (n neighbours) sendARP(fd int, from netip.Addr) error {
	mac := n.link.HardwareAddr
	packet := make([]byte, 0, arpLength)
	packet = binary.BigEndian.AppendUint16(packet, unix.ARPHRD_ETHER)
	packet = binary.BigEndian.AppendUint16(packet, unix.ETH_P_IP)
	packet = append(packet, byte(len(mac)), 4)
	packet = binary.BigEndian.AppendUint16(packet, arpRequest)
	packet = append(append(packet, mac...), from.AsSlice()...)
	packet = append(append(packet, make([]byte, len(mac))...), n.addr.AsSlice()...)
	to := &unix.SockaddrLinklayer{Ifindex: n.link.Index, Halen: uint8(len(mac)), Protocol: binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, unix.ETH_P_ARP))}
	copy(to.Addr[:], bytes.Repeat([]byte{0xff}, len(mac)))
	return unix.Sendto(fd, packet, 0, to)
}

// probe asks the neighbours three times within a sixth of a second whether one of them
// has the address. Where that cannot be asked nobody answers.
func (n neighbours) probe() (who net.HardwareAddr, taken bool) {
	mac := n.link.HardwareAddr
	if len(mac) != 6 {
		return nil, false
	}
	fd, err := n.arpSocket()
	if err != nil {
		return nil, false
	}
	defer closeSocket(fd)
	wait := unix.NsecToTimeval((20 * time.Millisecond).Nanoseconds())
	if unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &wait) != nil {
		return nil, false
	}
	buffer := make([]byte, 64)
	for range 3 {
		if n.sendARP(fd, netip.IPv4Unspecified()) != nil {
			return nil, false
		}
		for until := time.Now().Add(50 * time.Millisecond); time.Now().Before(until); {
			size, _, err := unix.Recvfrom(fd, buffer, 0)
			// The sender's hardware address stands at 8, its own at 14.
			if err == nil && size >= arpLength && bytes.Equal(buffer[14:18], n.addr.AsSlice()) && !bytes.Equal(buffer[8:14], mac) {
				return slices.Clone(buffer[8:14]), true
			}
		}
	}
	return nil, false
}

func (n neighbours) advertise() error {
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_ICMPV6)
	if err != nil {
		return fmt.Errorf("no socket for ICMPv6: %w", err)
	}
	defer closeSocket(fd)
	index := n.link.Index
	for option, value := range map[int]int{unix.IPV6_MULTICAST_HOPS: 255, unix.IPV6_MULTICAST_IF: index} {
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, option, value); err != nil {
			return err
		}
	}
	const override, targetLinkAddress = 0x20, 2
	packet := []byte{136, 0, 0, 0, override, 0, 0, 0} // the kernel fills in the checksum
	packet = append(packet, n.addr.AsSlice()...)
	packet = append(packet, targetLinkAddress, 1)
	packet = append(packet, n.link.HardwareAddr...)
	return unix.Sendto(fd, packet, 0, &unix.SockaddrInet6{ZoneId: uint32(index), Addr: netip.MustParseAddr("ff02::1").As16()})
}

// closeSocket closes a datagram socket, which has nothing to flush. It does not wait, because
// closing a packet socket takes an RCU grace period, which is long on a busy machine.
func closeSocket(fd int) {
	go func() { _ = unix.Close(fd) }()
}

// ARPOwners sends ARP probes (RFC 5227) for IPv4 addresses on an interface, and returns the
// hardware addresses of the other machines that answer for each. Probes change nobody's
// neighbour table. It needs CAP_NET_RAW, and takes 0.3 s.
func ARPOwners(name string, addrs []netip.Addr) (owners map[netip.Addr][]string, err error) {
	links, err := netlink.LinkList()
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(links, func(l netlink.Link) bool { return l.Attrs().Name == name })
	if at < 0 || len(links[at].Attrs().HardwareAddr) != 6 {
		return nil, fmt.Errorf("%s is no Ethernet interface", name)
	}
	asker := neighbours{link: links[at].Attrs()}
	fd, err := asker.arpSocket()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, unix.Close(fd)) }()
	wait := unix.NsecToTimeval((20 * time.Millisecond).Nanoseconds())
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &wait); err != nil {
		return nil, err
	}
	owners = map[netip.Addr][]string{}
	packet := make([]byte, 64)
	for range 3 {
		for _, addr := range addrs {
			asker.addr = addr
			if err := asker.sendARP(fd, netip.IPv4Unspecified()); err != nil {
				return nil, err
			}
		}
		for until := time.Now().Add(100 * time.Millisecond); time.Now().Before(until); {
			n, _, err := unix.Recvfrom(fd, packet, 0)
			if err != nil || n < arpLength { // mostly the timeout
				continue
			}
			mac, addr := net.HardwareAddr(packet[8:14]), netip.AddrFrom4([4]byte(packet[14:18]))
			own := slices.ContainsFunc(links, func(l netlink.Link) bool { return bytes.Equal(l.Attrs().HardwareAddr, mac) })
			if !own && slices.Contains(addrs, addr) && !slices.Contains(owners[addr], mac.String()) {
				owners[addr] = append(owners[addr], mac.String())
			}
		}
	}
	return owners, nil
}
