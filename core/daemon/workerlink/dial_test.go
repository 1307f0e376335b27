package workerlink

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/wire"
	"hb/netutil/proxy"
)

func port(n uint16) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), n) }

func TestRace(t *testing.T) {
	const never = time.Hour
	failed := errors.New("failed")
	// A plan says when a way has a TCP connection, and when and how it ends.
	type plan struct {
		connects, ends time.Duration
		err            error
	}
	for name, c := range map[string]struct {
		plans   []plan
		winner  int // or -1
		took    time.Duration
		started int32
	}{
		"the first works":           {[]plan{{0, time.Second, nil}, {}}, 0, time.Second, 1},
		"the first is refused":      {[]plan{{never, 0, failed}, {}}, 1, 0, 2},
		"the first is filtered":     {[]plan{{never, never, failed}, {}}, 1, 300 * time.Millisecond, 2},
		"the first hangs":           {[]plan{{0, never, failed}, {}}, 1, 1500 * time.Millisecond, 2},
		"all are slow":              {[]plan{{0, 4 * time.Second, nil}, {0, 4 * time.Second, nil}, {}}, 0, 4 * time.Second, 2},
		"a failure is final":        {[]plan{{0, 0, finalError{failed}}, {}}, -1, 0, 1},
		"a slow one outlasts those": {[]plan{{0, 2 * time.Second, nil}, {0, 0, finalError{failed}}, {}}, 0, 2 * time.Second, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ways []way
			for i := range c.plans {
				ways = append(ways, way{addr: port(uint16(i))})
			}
			var started atomic.Int32
			begin := time.Now()
			_, won, err := race(t.Context(), ways, handshakeHeadStart, func() bool { return false }, func(ctx context.Context, w way, connected func()) (net.Conn, error) {
				started.Add(1)
				p := c.plans[w.addr.Port()]
				if p.connects == 0 {
					connected()
				}
				select {
				case <-time.After(p.ends):
					return &socket{}, p.err
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})
			if winner := slices.Index(ways, won); winner != c.winner || (err != nil) != (winner < 0) || time.Since(begin) != c.took || started.Load() != c.started {
				t.Errorf("%s: way %d of %d wins after %v with %v, want %+v", name, winner, started.Load(), time.Since(begin), err, c)
			}
		})
	}
}

func TestAWorkerThatWaitsForItsTurnOpensNoFurtherConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		filtered := way{addr: port(0)}
		balancer := way{addr: port(1)}
		var connections atomic.Int32
		_, _, err := race(t.Context(), []way{filtered, balancer, balancer, balancer}, handshakeHeadStart, func() bool { return true },
			func(ctx context.Context, w way, connected func()) (net.Conn, error) {
				var turn <-chan time.Time
				if w == balancer {
					connections.Add(1)
					connected()
					turn = time.After(12 * time.Second)
				}
				select {
				case <-turn:
					return &socket{}, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})
		if err != nil || connections.Load() != 1 {
			t.Errorf("got %v after %d connections, want success after 1", err, connections.Load())
		}
	})
}

func TestHeartbeatsThatWaitedForADialBecomeOne(t *testing.T) {
	frames := []node.SendFrame{{ID: 1}, {ID: 2, Heartbeat: true}, {ID: 3}, {ID: 4, Heartbeat: true}, {ID: 5, Heartbeat: true}, {ID: 6}}
	var got []uint64
	for _, f := range withLatestHeartbeat(frames) {
		got = append(got, f.ID)
	}
	if want := []uint64{1, 5, 3, 6}; !slices.Equal(got, want) {
		t.Errorf("got the frames %v, want %v", got, want)
	}
}

func TestADetourIsRememberedForAWhile(t *testing.T) {
	direct, seed, now := way{addr: port(1)}, way{addr: port(9)}, time.Now()
	a := &atlas{proxied: func(addr netip.AddrPort) bool { return addr != direct.addr }}
	alias := proxy.Alias("hb.example:7117")
	contacts := node.SetContacts{Seeds: []netip.AddrPort{seed.addr}, Members: []*wire.Contact{{Node: 1, Addr: direct.addr.String(), SignKey: []byte{1}}}}
	a.setContacts(contacts)
	check := func(after time.Duration, want ...way) {
		t.Helper()
		if got := a.waysTo(a.at(direct.addr), now.Add(after)); !slices.Equal(got[:min(len(got), len(want))], want) {
			t.Errorf("after %v the ways are %v, want %v first", after, got, want)
		}
	}
	check(0, direct, seed, way{seed.addr, true})
	a.worked(seed, 1, now)
	a.setContacts(contacts)
	check(time.Minute, seed, direct)
	a.worked(seed, 1, now.Add(9*time.Minute))
	check(11*time.Minute, direct, seed)
	contacts.Seeds = []netip.AddrPort{alias}
	a.setContacts(contacts)
	check(time.Hour, direct, seed, way{alias, true})
}

func TestAWorkerThatDialsItsNewLeaderBeginsNoSearch(t *testing.T) {
	for _, c := range []struct {
		leased    bool
		dialedFor time.Duration
		wantLines int
	}{{false, 0, 1}, {true, 0, 2}, {false, 2 * time.Second, 2}} {
		u := NewUplink(service.Env{Go: func(func()) {}}, nil, nil, UplinkOptions{})
		u.SendFrame(node.SendFrame{To: port(1), Key: [32]byte{1}, Heartbeat: true})
		for _, l := range u.lines {
			l.created = service.Now().Add(-c.dialedFor)
		}
		u.SendFrame(node.SendFrame{To: port(2), Heartbeat: true, Leased: c.leased})
		if len(u.lines) != c.wantLines {
			t.Errorf("%+v: got %d lines", c, len(u.lines))
		}
	}
}
