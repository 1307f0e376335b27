package stream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// takeTurn takes the turn of an idle turnstile, and returns the function that ends it.
func takeTurn(t *testing.T, gate *turnstile) func() {
	t.Helper()
	leave, err := gate.enter(t.Context(), &waiter{hungUp: func() bool { return false }, notify: func() {}})
	if err != nil {
		t.Fatal(err)
	}
	return leave
}

func TestACrowdFromOneAddressDelaysOthersByOneTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := newTurnstile(5)
		leave := takeTurn(t, gate)
		crowd := lane{source: netip.MustParseAddr("192.0.2.1")}
		outcomes := make(chan string, 8)
		arrive := func(name string, l lane) {
			go func() {
				leave, err := gate.enter(t.Context(), &waiter{lane: l, hungUp: func() bool { return name == "gone" }, notify: func() {}})
				switch {
				case errors.Is(err, errQueueFull):
					outcomes <- name + " refused"
				case err == nil:
					outcomes <- name
					leave()
				}
			}()
			synctest.Wait()
		}
		for _, name := range []string{"a", "gone", "b", "c", "d", "e"} {
			arrive(name, crowd)
		}
		arrive("other", lane{source: netip.MustParseAddr("192.0.2.2")})
		arrive("leased", lane{source: crowd.source, urgent: true})
		leave()
		want := []string{"e refused", "d refused", "c refused", "a", "other", "leased", "b"}
		var got []string
		for range want {
			got = append(got, <-outcomes)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestHandshakesLeaveHalfOfTheTimeToOtherWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := newTurnstile(5)
		began := time.Now()
		time.AfterFunc(3*time.Millisecond, takeTurn(t, gate))
		takeTurn(t, gate)
		if got := time.Since(began); got != 6*time.Millisecond {
			t.Errorf("the second turn begins after %v, want 6ms", got)
		}
	})
}

// guestGuards returns the guards of a member and of its guest.
func guestGuards(t *testing.T) (member, guest *Guard) {
	a := newAuthority(t)
	member = a.guard(t, 1)
	guest = a.guard(t, 2)
	member.Guests = "guest"
	guest.Guests = "guest"
	credentials := member.credentials
	member.credentials = func() (Credentials, error) {
		c, err := credentials()
		c.RecogniseGuest = c.Recognise
		return c, err
	}
	return member, guest
}

// connectTo returns a connection whose other end the member accepts.
func connectTo(ctx context.Context, member *Guard, gate *turnstile) net.Conn {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		_, _, _ = member.accept(ctx, far, false, gate) // the other end sees a failure
	}()
	return near
}

func TestAGuestIsToldThatItWaitsAndOutlastsTheUsualLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member, guest := guestGuards(t)
		gate := newTurnstile(5)
		time.AfterFunc(10*time.Second, takeTurn(t, gate))
		began := time.Now()
		if _, _, err := guest.dial(t.Context(), connectTo(t.Context(), member, gate), guest.protocol); err != nil || time.Since(began) > 0 {
			t.Errorf("a member's handshake: %v after %v, want it to pass at once", err, time.Since(began))
		}
		var told time.Duration
		_, err := guest.HandshakeAsGuest(t.Context(), connectTo(t.Context(), member, gate), GuestOptions{Urgent: true, Queued: func() { told = time.Since(began) }})
		if err != nil || told != 200*time.Millisecond || time.Since(began) < 10*time.Second {
			t.Errorf("got %v after %v and a notice after %v, want success after 10s and a notice after 200ms", err, time.Since(began), told)
		}
	})
}

// A deafConn reads nothing until its context ends.
type deafConn struct {
	net.Conn
	ctx context.Context
}

func (c deafConn) Read([]byte) (int, error) {
	<-c.ctx.Done()
	return 0, c.ctx.Err()
}

func TestASilentGuestHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member, guest := guestGuards(t)
		gate := newTurnstile(5)
		go func() {
			_, _ = guest.HandshakeAsGuest(t.Context(), deafConn{connectTo(t.Context(), member, gate), t.Context()}, GuestOptions{})
		}()
		synctest.Wait()
		began := time.Now()
		_, err := guest.HandshakeAsGuest(t.Context(), connectTo(t.Context(), member, gate), GuestOptions{})
		if err != nil || time.Since(began) > 0 {
			t.Errorf("got %v after %v, want success at once", err, time.Since(began))
		}
	})
}
