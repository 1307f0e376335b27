package address

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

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
