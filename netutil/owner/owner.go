// Package owner asks the kernel which user has the other end of a connection on loopback. It does
// for TCP and UDP what SO_PEERCRED does for Unix sockets, and needs nothing from the peer.
//
// The answer for a TCP connection is a proof. The answer for a datagram is weaker, because any
// local user can choose the source address of a packet on loopback.
package owner

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"hb/netutil"
)

// ErrGone means that no process on this machine has the socket, so it has no owner.
var ErrGone = errors.New("no process on this machine has the other end")

// A Stranger is the error for a socket that belongs to another user.
type Stranger struct{ UID int }

// Error names the user by ID.
func (s Stranger) Error() string {
	return fmt.Sprintf("the other end belongs to another user (ID %d)", s.UID)
}

// A socket is what the kernel knows about one end of a connection.
type socket struct {
	uid       int
	listening bool
	// open reports whether a process has the socket. Otherwise uid means nothing: the kernel may
	// say root for a socket that is closed, or not accepted yet.
	open bool
}

// check returns nil if a process of this user has the socket.
func (s socket) check() error {
	switch {
	case !s.open:
		return ErrGone
	case s.uid != os.Geteuid():
		return Stranger{s.uid}
	}
	return nil
}

// CheckAccepted returns nil if a process of this user has dialled a connection, and still has it.
func CheckAccepted(conn *net.TCPConn) error {
	s, err := otherEnd(conn)
	if err != nil {
		return err
	}
	if s.listening { // the connection is gone, and the kernel has found a listener on its port
		return ErrGone
	}
	return s.check()
}

// CheckDialled returns nil if a process of this user has accepted a connection, or is about to.
func CheckDialled(conn *net.TCPConn) error {
	// The listener comes first: if the connection still waits afterwards, it waits for this listener.
	listenerErr := CheckListener(addrOf(conn.RemoteAddr()))
	s, err := otherEnd(conn)
	switch {
	case err != nil:
		return err
	case s.open:
		return s.check()
	}
	return listenerErr
}

// CheckListener returns nil if a process of this user listens for TCP at an address on loopback.
func CheckListener(at netip.AddrPort) error {
	nowhere := netip.IPv6Unspecified()
	if at.Addr().Is4() {
		nowhere = netip.IPv4Unspecified()
	}
	s, err := find(query{unix.IPPROTO_TCP, at, netip.AddrPortFrom(nowhere, 0)})
	if err != nil {
		return err
	}
	return s.check()
}

// CheckSender returns nil if a process of this user has the UDP socket at from, which has sent a datagram to to.
func CheckSender(from, to netip.AddrPort) error {
	s, err := find(query{unix.IPPROTO_UDP, from, to})
	if err != nil {
		return err
	}
	return s.check()
}

// Available returns an error if this process cannot tell its own sockets from those of other users.
func Available() error {
	const overflowUID = 65534 // a user namespace shows it for every user that it does not map
	if os.Geteuid() == overflowUID {
		ranges, err := os.ReadFile("/proc/self/uid_map")
		if err == nil && !strings.Contains(string(ranges), "4294967295") {
			return errors.New("in this user namespace, all other users have the same ID as this process")
		}
	}
	if err := try(chosenFinder()); err != nil {
		return fmt.Errorf("neither sock_diag nor /proc/net shows who owns a socket on loopback: %w", err)
	}
	return nil
}

func otherEnd(conn *net.TCPConn) (socket, error) {
	return find(query{unix.IPPROTO_TCP, addrOf(conn.RemoteAddr()), addrOf(conn.LocalAddr())})
}

func addrOf(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr) // nil gives an invalid address, which no socket has
	return netutil.Unmap(tcp.AddrPort())
}
