package datagram

import (
	"errors"
	"net/netip"
	"syscall"
	"testing"

	"hb/netutil/nettest"
)

// An unpollable socket fails each read, as Go's poller does after an event that is only an error.
type unpollable struct{ syscall.RawConn }

func (unpollable) Read(func(uintptr) bool) error { return errors.New("not pollable") }

func TestOnlyCloseEndsTheReadsOfASocketThatThePollerHasGivenUp(t *testing.T) {
	a := listen(t, nettest.Loopback(0))
	b := listen(t, nettest.Loopback(0))
	a.raw = unpollable{a.raw}
	received := make(chan Received)
	go func() {
		defer close(received)
		for {
			got, err := a.Read()
			if err != nil {
				return
			}
			received <- got
		}
	}()
	if err := a.Write([]byte("x"), netip.MustParseAddrPort(nettest.ReserveAddress(t))); err != nil {
		t.Fatal(err)
	}
	if got := nettest.Await(t, received, "the refusal"); !got.Refused {
		t.Fatalf("got %+v, want a refusal", got)
	}
	if err := b.Write([]byte("hello"), a.Addr()); err != nil {
		t.Fatal(err)
	}
	if got := nettest.Await(t, received, "the datagram"); string(got.Data) != "hello" {
		t.Fatalf("got %+v, want hello", got)
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if got := nettest.Await(t, received, "the end of the reader"); got.From.IsValid() {
		t.Fatalf("got %+v after Close", got)
	}
}
