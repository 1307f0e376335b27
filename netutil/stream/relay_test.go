package stream

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"testing"

	"hb/netutil/nettest"
)

// relaying is a member that passes tunnels on to its peers, and serves those that end with it.
type relaying struct {
	*guarded
	guard *Guard
	calls *Calls
	peers []netip.AddrPort
	relay *Relay
}

func newRelaying(t *testing.T, g *Guard, peers ...netip.AddrPort) *relaying {
	if g != nil {
		g.Calls = testCalls
	}
	ctx, stop := context.WithCancel(context.Background())
	calls, ends := NewCalls(&net.TCPAddr{}), NewCalls(&net.TCPAddr{})
	r := &relaying{guarded: serveGuarded(t, Incoming{Guard: g, Calls: calls}), guard: g, calls: calls, peers: peers}
	relay := &Relay{Guard: g, Ends: ends, Context: ctx, Member: func(_ context.Context, at netip.AddrPort) (netip.AddrPort, bool) {
		return at, slices.Contains(r.peers, at)
	}}
	r.relay = relay
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method == http.MethodConnect {
			relay.ServeHTTP(w, req)
			return
		}
		_, _ = io.WriteString(w, "called") // the caller checks
	})}
	served := make(chan error, 2)
	go func() { served <- server.Serve(calls) }()
	go func() {
		served <- Serve(ctx, ends, Incoming{Guard: g, Calls: calls, Deliver: func(a Arrival) bool { r.got <- a; return true }})
	}()
	t.Cleanup(func() {
		stop()
		if err := server.Close(); err != nil {
			t.Error(err)
		}
		_, _ = <-served, <-served // both were stopped
	})
	return r
}

func relayedPool(t *testing.T, g *Guard, via netip.AddrPort) (*Pool, <-chan lost) {
	reports := make(chan lost, 100)
	p := NewRelayed(g, via, func(to netip.AddrPort, refused bool) { reports <- lost{to, refused} })
	p.OnStall(func(netip.AddrPort) {})
	t.Cleanup(func() { p.Close(0) })
	return p, reports
}

func TestFramesAndCallsPassARelayUnderTheSendersOwnName(t *testing.T) {
	a := newAuthority(t)
	for name, guards := range map[string][3]*Guard{"with TLS": {a.guard(t, 1), a.guard(t, 2), a.guard(t, 3)}, "without": {}} {
		t.Run(name, func(t *testing.T) {
			sender, target := newRelaying(t, guards[0]), newRelaying(t, guards[2])
			relay := newRelaying(t, guards[1], target.at)
			p, _ := relayedPool(t, sender.guard, relay.at)
			frame := bytes.Repeat([]byte("frame"), 100_000)
			p.Send(target.at, frame)
			if got := nettest.Await(t, target.got, "the frame"); !bytes.Equal(got.Frame, frame) || sender.guard != nil && got.Peer != 1 {
				t.Errorf("%d bytes from peer %d", len(got.Frame), got.Peer)
			}
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return sender.guard.CallVia(ctx, relay.at, target.at)
			}}}
			resp, err := client.Get("http://" + target.at.String())
			if err != nil {
				t.Fatal(err)
			}
			if b, err := io.ReadAll(resp.Body); err != nil || string(b) != "called" {
				t.Errorf("%q, %v", b, err)
			}
			if len(relay.got) > 0 {
				t.Error("the relay has got a frame")
			}
		})
	}
}

// Closing a tunnel closes the call that carries it, and both are known to the guard.
func TestBarringAPeerEndsItsTunnelsWithoutADeadlock(t *testing.T) {
	a := newAuthority(t)
	sender, target := newRelaying(t, a.guard(t, 1)), newRelaying(t, a.guard(t, 3))
	relay := newRelaying(t, a.guard(t, 2), target.at)
	p, reports := relayedPool(t, sender.guard, relay.at)
	p.Send(target.at, []byte("frame"))
	nettest.Await(t, target.got, "the frame")
	barred := make(chan struct{})
	go func() {
		sender.guard.Bar(3)
		target.guard.Bar(1)
		close(barred)
	}()
	nettest.Await(t, barred, "Bar to return")
	nettest.Await(t, reports, "the end of the stream")
}

func TestARelayLeadsToMembersOnly(t *testing.T) {
	a := newAuthority(t)
	sender, relay, target := newRelaying(t, a.guard(t, 1)), newRelaying(t, a.guard(t, 2)), newRelaying(t, a.guard(t, 3))
	p, reports := relayedPool(t, sender.guard, relay.at)
	p.Send(target.at, []byte("frame"))
	if got := nettest.Await(t, reports, "the loss"); got.refused || len(target.got) > 0 {
		t.Errorf("%+v, and %d frames have arrived", got, len(target.got))
	}
}

func TestBarredPeerIsRejectedThroughARelay(t *testing.T) {
	a := newAuthority(t)
	sender, target := newRelaying(t, a.guard(t, 1)), newRelaying(t, a.guard(t, 3))
	relay := newRelaying(t, a.guard(t, 2), target.at)
	target.guard.Bar(1)
	p, reports := relayedPool(t, sender.guard, relay.at)
	p.Send(target.at, []byte("frame"))
	if nettest.Await(t, reports, "the loss"); len(target.got) > 0 {
		t.Error("the frame has arrived")
	}
}
