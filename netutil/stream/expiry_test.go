package stream

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/netutil/nettest"
)

// hands is a clock that a test sets.
type hands struct{ ahead atomic.Int64 }

func (h *hands) now() time.Time          { return time.Now().Add(time.Duration(h.ahead.Load())) }
func (h *hands) forward(d time.Duration) { h.ahead.Add(int64(d)) }

// until makes the credentials of a member end at a time.
func until(end time.Time) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.NotAfter = end }
}

// stubborn is a member's program that keeps a stream as long as it lasts.
func (a *authority) stubborn(t *testing.T, s *guarded, id PeerID, end time.Time) (*tls.Conn, error) {
	t.Helper()
	g := guardOf(a.member(t, id, until(end)))
	c, err := g.clientConfig(&peer{}, []string{g.protocol})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := tls.Dial("tcp", s.at.String(), c)
	if err == nil {
		t.Cleanup(func() { _ = conn.Close() })
	}
	return conn, err
}

// Nobody is asked anything any more: the stream just lies there when its
// certificate ends.
func TestAnOpenStreamIsCutWhenItsCertificateEnds(t *testing.T) {
	a := newAuthority(t)
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	for lasts := 2 * time.Second; ; lasts *= 2 { // a slow machine takes longer to begin one
		conn, err := a.stubborn(t, s, 2, time.Now().Add(lasts))
		if err == nil {
			_, _ = conn.Write(AppendFrame(nil, []byte("while it lasts")))
			_ = conn.SetReadDeadline(time.Now().Add(nettest.Timeout))
			if _, err := io.ReadAll(conn); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("the stream was not cut: %v", err)
			}
		}
		if why := nettest.Await(t, s.rejected, "the end of the stream"); errors.Is(why, errExpired) {
			break
		} else if lasts > nettest.Timeout {
			t.Fatalf("the stream ended because %v", why)
		}
	}
	if got := nettest.Await(t, s.got, "what it said before"); string(got.Frame) != "while it lasts" {
		t.Errorf("got %q", got.Frame)
	}
}

// The timer of a machine that has slept is late.
func TestFramesAfterExpiryAreDropped(t *testing.T) {
	a, clock := newAuthority(t), &hands{}
	for name, ends := range map[string]struct{ ours, theirs time.Duration }{
		"theirs": {50 * time.Minute, 20 * time.Minute},
		"ours":   {20 * time.Minute, 50 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			clock.ahead.Store(0)
			g := guardOf(a.member(t, 1, until(time.Now().Add(ends.ours))))
			g.now = clock.now
			s := serveGuarded(t, Incoming{Guard: g})
			conn, err := a.stubborn(t, s, 2, time.Now().Add(ends.theirs))
			if err != nil {
				t.Fatal(err)
			}
			_, _ = conn.Write(AppendFrame(nil, []byte("before")))
			nettest.Await(t, s.got, "a frame")
			clock.forward(21 * time.Minute)
			_, _ = conn.Write(AppendFrame(nil, []byte("after")))
			if why := nettest.Await(t, s.rejected, "the end of the stream"); !errors.Is(why, errExpired) {
				t.Errorf("the stream ended because %v", why)
			}
			if len(s.got) > 0 {
				t.Errorf("it was heard to say %q", (<-s.got).Frame)
			}
		})
	}
}

// Whoever has a further certificate by then never notices.
func TestAStreamIsReplacedBeforeItsCertificateEnds(t *testing.T) {
	a, clock := newAuthority(t), &hands{}
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	old, renewed := a.member(t, 2, until(time.Now().Add(30*time.Minute))), a.member(t, 2, until(time.Now().Add(100*time.Minute)))
	var now atomic.Pointer[Credentials]
	now.Store(&old)
	g := NewGuard(testProtocol, testStrangers, func() (Credentials, error) { return *now.Load(), nil })
	g.now = clock.now
	p, reports := guardedPool(t, g)
	say := func(text string, how func()) Arrival {
		p.Queue(s.at, PeerKey{}, []byte(text))
		how()
		got := nettest.Await(t, s.got, text)
		if string(got.Frame) != text {
			t.Fatalf("heard %q, not %q", got.Frame, text)
		}
		return got
	}
	first := say("one", p.Flush)
	now.Store(&renewed)
	if again := say("two", p.Flush); again.From != first.From {
		t.Error("a stream was replaced that had half an hour to go")
	}
	clock.forward(30*time.Minute - renewBefore + time.Second)
	second := say("three", p.Flush)
	if second.From == first.From {
		t.Error("the stream goes on")
	}
	if again := say("four", p.Flush); again.From != second.From {
		t.Error("the fresh stream was replaced as well")
	}
	if len(reports) > 0 || len(s.rejected) > 0 {
		t.Errorf("%d streams were reported lost, %d were ended", len(reports), len(s.rejected))
	}
}

// What is about to end for good is not dialled once a frame.
func TestAStreamWithoutARenewalLastsForHalfOfWhatIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newAuthority(t).guard(t, 1)
		for left, want := range map[time.Duration]time.Duration{
			40 * time.Minute: 40*time.Minute - renewBefore,
			4 * time.Minute:  2 * time.Minute,
			time.Second:      time.Second / 2,
		} {
			end := time.Now().Add(left)
			if got := left - end.Sub(g.renewalTime(peer{id: 1, until: end})); got != want {
				t.Errorf("with %v left it is replaced after %v, not %v", left, got, want)
			}
		}
	})
}

func TestAStreamGetsFreshKeysEveryHourAndEveryGibibyte(t *testing.T) {
	a, clock := newAuthority(t), &hands{}
	s := serveGuarded(t, Incoming{Guard: a.guard(t, 1)})
	g := a.guard(t, 2)
	g.now = clock.now
	clock.forward(-50 * time.Minute) // the certificates hold from an hour ago, for two
	p, reports := guardedPool(t, g)
	say := func() netip.AddrPort {
		p.Send(s.at, []byte("hello"))
		return nettest.Await(t, s.got, "a frame").From
	}
	first := say()
	clock.forward(rekeyAfter / 2)
	if say() != first {
		t.Error("a stream was replaced after half an hour")
	}
	clock.forward(rekeyAfter / 2)
	if say() == first {
		t.Error("the keys are older than an hour")
	}
	if len(reports) > 0 || len(s.rejected) > 0 {
		t.Errorf("%d streams were reported lost, %d were ended", len(reports), len(s.rejected))
	}
	if g.needsRenewal(&outbound{sent: rekeyBytes - 1}) || !g.needsRenewal(&outbound{sent: rekeyBytes}) {
		t.Error("the keys seal more than a gibibyte, or less")
	}
	heard := &countingConn{}
	heard.bytes.Store(rekeyBytes - 1)
	if g.needsRenewal(&outbound{received: heard}) {
		t.Error("the keys of the answers seal less than a gibibyte")
	}
	heard.bytes.Add(1)
	if !g.needsRenewal(&outbound{received: heard}) {
		t.Error("a stream is kept on which no more answers come")
	}
}
