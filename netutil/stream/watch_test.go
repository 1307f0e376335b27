package stream

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"hb/netutil/nettest"
)

func TestACallOutlastsAReaderThatPauses(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := DialTCP(t.Context(), netip.MustParseAddrPort(l.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	reader, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	_ = conn.SetWriteDeadline(time.Now().Add(stallLimit + 3*watchInterval))
	written, err := conn.Write(make([]byte, 64<<20))
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the write ends with %v, want its deadline", err)
	}
	_ = conn.Close()
	if n, err := io.Copy(io.Discard, reader); n != int64(written) || err != nil {
		t.Errorf("read %d of %d bytes: %v", n, written, err)
	}
}

func TestACallEndsWhenItsPeerVanishes(t *testing.T) {
	t.Parallel()
	near, far := nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(near, far, "eth0", "10.1.0.1/24", "10.1.0.2/24")
	var l net.Listener
	var conn net.Conn
	var err error
	far.Do(func() { l, err = net.Listen("tcp", "10.1.0.2:7117") })
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near.Do(func() { conn, err = DialTCP(t.Context(), netip.MustParseAddrPort("10.1.0.2:7117")) })
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	far.IP("addr flush dev eth0")
	_ = conn.SetDeadline(time.Now().Add(6 * stallLimit))
	if _, err := conn.Write(make([]byte, 64<<20)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the write ends with %v, want a broken connection", err)
	}
}
