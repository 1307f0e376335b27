package stream

import (
	"errors"
	"net/netip"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"hb/netutil/owner"
)

func TestNothingWithoutTLSIsSentToAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: without root, the listeners of other users are NOT tested")
	}
	stranger := owner.Stranger{UID: 54321}
	runtime.LockOSThread()
	_ = unix.Setfsuid(stranger.UID)
	l, err := Listen(netip.MustParseAddrPort("127.0.0.1:0"))
	_ = unix.Setfsuid(0)
	runtime.UnlockOSThread()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	at := netip.MustParseAddrPort(l.Addr().String())
	pool := NewPool(nil, func(netip.AddrPort, bool) {})
	defer pool.Close(0)
	_, callErr := (*Guard)(nil).Call(t.Context(), at)
	_, streamErr := pool.connect(t.Context(), at, new(dialer))
	_, sideErr := pool.connectAside(t.Context(), at, new(dialer))
	for kind, err := range map[string]error{"a call": callErr, "a stream": streamErr, "a side stream": sideErr} {
		if !errors.Is(err, stranger) {
			t.Errorf("%s: got %v, want %v", kind, err, stranger)
		}
	}
}
