package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"

	"hb/netutil/nettest"
)

const testCalls = "test-calls"

// answerCalls serves HTTP on the calls of a server, beside its frames.
func answerCalls(t *testing.T, g *Guard) *guarded {
	calls := NewCalls(&net.TCPAddr{})
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprintf(w, "%s, heard", b)
	})}
	go func() { _ = server.Serve(calls) }()
	t.Cleanup(func() { _ = server.Close() })
	return serveGuarded(t, Incoming{Guard: g, Calls: calls})
}

func caller(t *testing.T, g *Guard) *http.Client {
	client := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, to string) (net.Conn, error) {
		return g.Call(ctx, netip.MustParseAddrPort(to))
	}}}
	t.Cleanup(client.CloseIdleConnections)
	return client
}

func TestMembersCallEachOtherBesideTheirFrames(t *testing.T) {
	a := newAuthority(t)
	sealed := func(id PeerID) *Guard {
		g := a.guard(t, id)
		g.Calls = testCalls
		return g
	}
	for name, pair := range map[string][2]*Guard{"with TLS": {sealed(1), sealed(2)}, "without": {}} {
		t.Run(name, func(t *testing.T) {
			s, client := answerCalls(t, pair[0]), caller(t, pair[1])
			p, _ := guardedPool(t, pair[1])
			for range 3 {
				r, err := client.Post("http://"+s.at.String(), "", io.LimitReader(zeros{}, 100_000))
				if err != nil {
					t.Fatal(err)
				}
				if b, err := io.ReadAll(r.Body); err != nil || len(b) != 100_000+len(", heard") {
					t.Fatalf("%d bytes: %v", len(b), err)
				}
				_ = r.Body.Close()
				p.Send(s.at, []byte("a frame"))
				if got := nettest.Await(t, s.got, "the frame"); string(got.Frame) != "a frame" {
					t.Fatalf("%q", got.Frame)
				}
			}
		})
	}
}

// An answer may take hours, in which nothing is sent: a machine without power would be waited
// for as long.
func TestTheKernelLooksWhetherACalledMachineIsStillThere(t *testing.T) {
	s := answerCalls(t, nil)
	conn, err := (*Guard)(nil).Call(context.Background(), s.at)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var on, idle, every int
	var bad [3]error
	err = raw.Control(func(fd uintptr) {
		on, bad[0] = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE)
		idle, bad[1] = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
		every, bad[2] = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPINTVL)
	})
	if err := errors.Join(append(bad[:], err)...); err != nil {
		t.Fatal(err)
	}
	if on != 1 || idle+every > 20 {
		t.Errorf("keepalive %d, after %d s and then every %d s", on, idle, every)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }

func TestBarredPeerCannotCall(t *testing.T) {
	a := newAuthority(t)
	server, client := a.guard(t, 1), a.guard(t, 2)
	server.Calls, client.Calls = testCalls, testCalls
	s := answerCalls(t, server)
	c := caller(t, client)
	ask := func() error {
		r, err := c.Get("http://" + s.at.String())
		if err == nil {
			_ = r.Body.Close()
		}
		return err
	}
	if err := ask(); err != nil {
		t.Fatal(err)
	}
	server.Bar(2)
	if ask() == nil {
		t.Error("a barred member is answered")
	}
	stranger := newAuthority(t).guard(t, 3)
	stranger.Calls = testCalls
	if conn, err := stranger.Call(context.Background(), s.at); err == nil {
		_ = conn.Close()
		t.Error("a member of another cluster gets through")
	}
}
