package blobs

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
)

// pipeListener accepts the connections that are sent to it.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// newPipeLab returns n members that are connected in memory, for use with synctest.
func newPipeLab(t *testing.T, n int) *lab {
	l, listeners := &lab{}, map[netip.AddrPort]pipeListener{}
	dial := func(_ context.Context, to netip.AddrPort) (net.Conn, error) {
		client, server := net.Pipe()
		listeners[to] <- server
		return client, nil
	}
	for i := range n {
		at, listener := netip.AddrPortFrom(netip.IPv6Loopback(), uint16(1+i)), make(pipeListener)
		listeners[at] = listener
		m := &labMember{NewFetcher(Open(t.TempDir()), func() netip.AddrPort { return at }, dial), at}
		server := &http.Server{Handler: m.Handler()}
		go func() { _ = server.Serve(listener) }() // until Close
		t.Cleanup(func() {
			synctest.Wait() // for dials that are no longer needed
			m.Close()
			if err := server.Close(); err != nil {
				t.Error(err)
			}
		})
		l.members = append(l.members, m)
	}
	return l
}

// Time is virtual, because a member that waits too long for another's piece asks the sender.
func TestManyMembersFetchABlobAndItsSenderGivesItOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members, size = 12, 40*PieceSize + 3
		l, b := newPipeLab(t, members), someBytes(4, size)
		id := mustPut(t, l.members[0].store, b)
		var group sync.WaitGroup
		for i := 1; i < members; i++ {
			group.Go(func() {
				if err := l.fetch(i, id, 0); err != nil {
					t.Errorf("member %d: %v", i, err)
				} else if err := holds(l.members[i].store, id, b); err != nil {
					t.Errorf("member %d: %v", i, err)
				}
			})
		}
		group.Wait()
		if _, given := l.members[0].Moved(); given != size {
			t.Errorf("the sender gave %d bytes for %d that %d members got", given, size, members-1)
		}
	})
}
