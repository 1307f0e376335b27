package datagram

import (
	"errors"
	"net"
	"net/netip"
	"testing"

	"hb/netutil/nettest"
)

func listen(t *testing.T, at netip.AddrPort) *UDP {
	t.Helper()
	u, err := ListenUDP(at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = u.Close() })
	return u
}

func TestADatagramArrivesWithItsSender(t *testing.T) {
	for _, at := range []string{"127.0.0.1:0", "[::1]:0"} {
		a, b := listen(t, netip.MustParseAddrPort(at)), listen(t, netip.MustParseAddrPort(at))
		if err := a.Write([]byte("hello"), b.Addr()); err != nil {
			t.Fatal(err)
		}
		got, err := b.Read()
		if err != nil || got.Refused || string(got.Data) != "hello" || got.From != a.Addr() {
			t.Fatalf("%s: got %+v, %v", at, got, err)
		}
	}
}

func TestARefusedDatagramIsReportedWithItsDestination(t *testing.T) {
	a := listen(t, nettest.Loopback(0))
	nobody := netip.MustParseAddrPort(nettest.ReserveAddress(t))
	if err := a.Write([]byte("are you there"), nobody); err != nil {
		t.Fatal(err)
	}
	got, err := a.Read()
	if err != nil || !got.Refused || got.From != nobody {
		t.Fatalf("got %+v, %v", got, err)
	}
}

func TestARefusalDoesNotHinderOtherDatagrams(t *testing.T) {
	a, b := listen(t, nettest.Loopback(0)), listen(t, nettest.Loopback(0))
	nobody := netip.MustParseAddrPort(nettest.ReserveAddress(t))
	const rounds = 50
	for range rounds {
		for _, to := range []netip.AddrPort{nobody, b.Addr()} {
			if err := a.Write([]byte("x"), to); err != nil {
				t.Fatalf("writing to %v: %v", to, err)
			}
		}
		if got, err := b.Read(); err != nil || got.From != a.Addr() {
			t.Fatalf("got %+v, %v", got, err)
		}
	}
	if got, err := a.Read(); err != nil || !got.Refused {
		t.Fatalf("got %+v, %v", got, err)
	}
}

func TestCloseEndsARead(t *testing.T) {
	a := listen(t, nettest.Loopback(0))
	ended := make(chan error)
	go func() {
		_, err := a.Read()
		ended <- err
	}()
	_ = a.Close()
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Fatalf("Read gave %v", err)
	}
}

func TestAPortInUseIsAnError(t *testing.T) {
	a := listen(t, nettest.Loopback(0))
	if b, err := ListenUDP(a.Addr()); err == nil {
		_ = b.Close()
		t.Fatal("two sockets share a port")
	}
}
