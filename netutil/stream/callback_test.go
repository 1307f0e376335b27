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
	"time"

	"hb/netutil/nettest"
)

const testReturns = "test-returns"

// between are a member that calls, at its address, and one that answers with what it was asked.
func between(t *testing.T) (calls *Guard, at netip.AddrPort, called *Guard, answers *Calls) {
	a := newAuthority(t)
	calls, called = a.guard(t, 1), a.guard(t, 2)
	for _, g := range []*Guard{calls, called} {
		g.Calls, g.Returns = testCalls, testReturns
	}
	answers = NewCalls(&net.TCPAddr{})
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprintf(w, "%s, heard", b)
	})}
	go func() { _ = server.Serve(answers) }()
	t.Cleanup(func() { _ = server.Close() })
	return calls, serveGuarded(t, Incoming{Guard: calls}).at, called, answers
}

func TestFirewalledPeerCallsBack(t *testing.T) {
	calls, at, called, answers := between(t)
	ended := make(chan error, 10)
	calls.Recall = func(_ netip.AddrPort, call uint64) {
		go func() { ended <- called.Return(t.Context(), at, call, answers) }()
	}
	for name, to := range map[string]netip.AddrPort{"dropped": walled(t), "rejected": netip.MustParseAddrPort("127.0.0.1:1")} {
		t.Run(name, func(t *testing.T) {
			client := caller(t, calls)
			for range 2 {
				began := time.Now()
				r, err := client.Post("http://"+to.String(), "", io.LimitReader(zeros{}, 100_000))
				if err != nil {
					t.Fatal(err)
				}
				if b, err := io.ReadAll(r.Body); err != nil || len(b) != 100_000+len(", heard") {
					t.Fatalf("%d bytes: %v", len(b), err)
				}
				_ = r.Body.Close()
				if took := time.Since(began); took >= dialTimeout {
					t.Errorf("it took %v", took)
				}
			}
			client.CloseIdleConnections()
			if err := nettest.Await(t, ended, "the end of the call"); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestARefusedCallWaitsForAMemberThatIsSlowToReturnIt(t *testing.T) {
	calls, at, called, answers := between(t)
	calls.Recall = func(_ netip.AddrPort, call uint64) {
		time.AfterFunc(2*callAfter, func() { _ = called.Return(t.Context(), at, call, answers) })
	}
	conn, err := calls.Call(t.Context(), netip.MustParseAddrPort("127.0.0.1:1"))
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

func TestMissingCallbackReturnsTheDialError(t *testing.T) {
	calls, at, called, answers := between(t)
	var number uint64
	calls.Recall = func(_ netip.AddrPort, call uint64) { number = call }
	_, err := calls.Call(t.Context(), netip.MustParseAddrPort("127.0.0.1:1"))
	if !isRefusal(err) {
		t.Errorf("%v", err)
	}
	if len(calls.pending) != 0 {
		t.Errorf("%d calls are still awaited", len(calls.pending))
	}
	if err := called.Return(t.Context(), at, number, answers); errors.Is(err, context.Canceled) {
		t.Errorf("%v", err) // the other side ends it
	}
}
