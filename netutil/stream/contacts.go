package stream

import (
	"net"
	"net/netip"
	"time"

	"hb/netutil"
)

// CloseUnroutable closes the streams dialled from an address that this machine has lost. The
// kernel would keep retrying until stallLimit.
func (g *Guard) CloseUnroutable() {
	all, err := netutil.UpInterfaces()
	if g == nil || err != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for conn := range g.out {
		from := hostOf(conn.LocalAddr())
		if !from.IsLoopback() && !netutil.HasAddr(all, from) {
			abortLocked(conn)
		}
	}
}

func hostOf(a net.Addr) netip.Addr { return a.(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("") }

// Contacts returns the open streams, except those in tunnels. A nil Guard has none.
func (g *Guard) Contacts() (contacts []Contact) {
	g.eachDirect(func(peer PeerID, tcp *net.TCPConn, accepted bool) {
		raw, err := tcp.SyscallConn()
		if err != nil {
			return // it has been closed
		}
		if info, err := tcpInfo(raw); err == nil {
			idle := time.Duration(min(info.Last_data_recv, info.Last_ack_recv)) * time.Millisecond
			contacts = append(contacts, Contact{peer, hostOf(tcp.LocalAddr()), hostOf(tcp.RemoteAddr()), accepted, idle})
		}
	})
	return contacts
}

// Uses reports whether any stream among Contacts was accepted at the address a, and whether
// any uses another address of this machine. It makes no system call.
func (g *Guard) Uses(a netip.Addr) (dialled, other bool) {
	g.eachDirect(func(_ PeerID, tcp *net.TCPConn, accepted bool) {
		same := hostOf(tcp.LocalAddr()) == a
		dialled, other = dialled || same && accepted, other || !same
	})
	return dialled, other
}

// eachDirect calls f for each stream that is not in a tunnel, with the guard's lock held.
func (g *Guard) eachDirect(f func(peer PeerID, tcp *net.TCPConn, accepted bool)) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	visit := func(peer PeerID, conn net.Conn, accepted bool) {
		if tcp, direct := conn.(*net.TCPConn); direct {
			f(peer, tcp, accepted)
		}
	}
	for conn, peer := range g.out {
		visit(peer, conn, false)
	}
	for _, accepted := range []map[PeerID][]net.Conn{g.in, g.calls} {
		for peer, conns := range accepted {
			for _, conn := range conns {
				visit(peer, conn, true)
			}
		}
	}
}

// A Contact is an open, direct stream with an authenticated peer.
type Contact struct {
	Peer          PeerID
	Local, Remote netip.Addr
	Accepted      bool          // the peer has dialled it
	Idle          time.Duration // since the last packet from the peer
}
