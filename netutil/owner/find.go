package owner

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"sync"

	"github.com/prometheus/procfs"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// A query names a socket by its own address and that of its peer. If no socket is connected like
// that, it means the one that listens at the first address.
type query struct {
	protocol      uint8
	local, remote netip.AddrPort
}

// A finder returns the socket of a query, or ErrGone.
type finder func(query) (socket, error)

func find(q query) (socket, error) {
	if !q.local.Addr().IsLoopback() { // a listener on 0.0.0.0 would seem to have any machine's address
		return socket{}, ErrGone
	}
	return chosenFinder()(q)
}

// chosenFinder returns the fastest finder that works here. Some kernels and sandboxes lack
// sock_diag, and then answer as if there were no such socket.
var chosenFinder = sync.OnceValue(func() finder {
	if try(findByNetlink) == nil {
		return findByNetlink
	}
	return findInProc
})

// try returns an error unless f finds two sockets of this process.
func try(f finder) error {
	tcp, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer udp.Close()
	nowhere := netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
	for _, q := range []query{
		{unix.IPPROTO_TCP, addrOf(tcp.Addr()), nowhere},
		{unix.IPPROTO_UDP, udp.LocalAddr().(*net.UDPAddr).AddrPort(), nowhere},
	} {
		s, err := f(q)
		if err != nil {
			return err
		}
		if err := s.check(); err != nil {
			return err
		}
	}
	return nil
}

// diagID is struct inet_diag_sockid of sock_diag(7).
type diagID struct {
	SourcePort, DestinationPort [2]byte // big endian
	Source, Destination         [16]byte
	Interface                   uint32
	Cookie                      [2]uint32
}

// diagRequest is struct inet_diag_req_v2.
type diagRequest struct {
	Family, Protocol, _, _ uint8
	States                 uint32
	ID                     diagID
}

// diagAnswer is struct inet_diag_msg.
type diagAnswer struct {
	_, State, _, _      uint8
	_                   diagID
	_, _, _, UID, Inode uint32
}

// findByNetlink asks the kernel for exactly one socket. netlink.SocketGet is not used, because it
// lists all sockets with the two ports, whatever their addresses.
func findByNetlink(q query) (socket, error) {
	source, destination := q.local, q.remote
	if q.protocol == unix.IPPROTO_UDP { // the kernel reads these fields the other way round
		source, destination = destination, source
	}
	r := diagRequest{Family: unix.AF_INET6, Protocol: q.protocol, States: ^uint32(0)}
	if q.local.Addr().Is4() {
		r.Family = unix.AF_INET
	}
	r.ID.Cookie = [2]uint32{nl.TCPDIAG_NOCOOKIE, nl.TCPDIAG_NOCOOKIE}
	binary.BigEndian.PutUint16(r.ID.SourcePort[:], source.Port())
	binary.BigEndian.PutUint16(r.ID.DestinationPort[:], destination.Port())
	copy(r.ID.Source[:], source.Addr().AsSlice())
	copy(r.ID.Destination[:], destination.Addr().AsSlice())
	body, err := binary.Append(nil, binary.NativeEndian, r)
	if err != nil {
		return socket{}, err
	}
	request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, 0)
	request.AddRawData(body)
	answers, err := request.Execute(unix.NETLINK_SOCK_DIAG, nl.SOCK_DIAG_BY_FAMILY)
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return socket{}, err
	}
	if len(answers) == 0 {
		return socket{}, ErrGone
	}
	var a diagAnswer
	if _, err := binary.Decode(answers[0], binary.NativeEndian, &a); err != nil {
		return socket{}, err
	}
	return socket{uid: int(a.UID), listening: a.State == unix.BPF_TCP_LISTEN, open: a.Inode != 0}, nil
}

// findInProc reads the table of all sockets, which takes milliseconds. It finds no socket that is
// bound to a wildcard address.
func findInProc(q query) (socket, error) {
	table, err := readTable(q)
	if err != nil {
		return socket{}, err
	}
	is := func(ip net.IP, port uint64, want netip.AddrPort) bool {
		return port == uint64(want.Port()) && ip.Equal(want.Addr().AsSlice())
	}
	found, err := socket{}, ErrGone
	for _, line := range table {
		if !is(line.LocalAddr, line.LocalPort, q.local) {
			continue
		}
		s := socket{uid: int(line.UID), listening: line.St == unix.BPF_TCP_LISTEN, open: line.Inode != 0}
		if is(line.RemAddr, line.RemPort, q.remote) {
			return s, nil
		}
		if line.RemPort == 0 {
			found = s
			err = nil
		}
	}
	return found, err
}

// readTable returns the sockets that have the protocol and the address family of a query.
func readTable(q query) (procfs.NetIPSocket, error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return nil, err
	}
	if q.protocol == unix.IPPROTO_UDP {
		read := proc.NetUDP6
		if q.local.Addr().Is4() {
			read = proc.NetUDP
		}
		table, err := read()
		return procfs.NetIPSocket(table), err
	}
	//lint:ignore SA1019 Its replacement is netlink, which does not work where this function is used.
	read := proc.NetTCP6
	if q.local.Addr().Is4() {
		//lint:ignore SA1019 The same holds here.
		read = proc.NetTCP
	}
	table, err := read()
	return procfs.NetIPSocket(table), err
}
