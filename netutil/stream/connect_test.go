package stream

import (
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil/nettest"
)

// walled is an address at which a dial gets no answer, as behind a firewall: of a listener that
// accepts nobody, and has no room for more.
func walled(t *testing.T) netip.AddrPort {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err == nil {
		err = unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	}
	if err == nil {
		err = unix.Listen(fd, 1)
	}
	if err != nil {
		t.Fatal(err)
	}
	f := os.NewFile(uintptr(fd), "walled")
	t.Cleanup(func() { _ = f.Close() })
	name, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(name.(*unix.SockaddrInet4).Port))
	for range 2 { // Linux queues one connection more than the backlog
		conn, err := net.DialTimeout("tcp", at.String(), nettest.Timeout)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
	nettest.Eventually(t, "the listener's queue is full", func() bool {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err == nil && info.Unacked > info.Sacked // for a listener, its queue and its backlog
	})
	return at
}

func TestFirewalledPeerIsAskedToDial(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	at, key := walled(t), asks.key(t)
	asked.pool.OnUnreachable(func(peer netip.AddrPort) {
		if peer != at {
			t.Errorf("%v is called, not %v", peer, at)
		}
		asks.pool.Send(asked.at, []byte("here I am"))
	})
	for i := range byte(100) {
		began := time.Now()
		asked.pool.Queue(at, key, []byte{i})
		asked.pool.Flush()
		if got := nettest.Await(t, asks.answers, "a frame"); got.Frame[0] != i {
			t.Fatalf("frame %d instead of %d", got.Frame[0], i)
		}
		if took := time.Since(began); took >= dialTimeout {
			t.Fatalf("frame %d took %v, as if it had waited for a dial", i, took)
		}
	}
	if len(asked.reports) > 0 {
		t.Errorf("%+v, though all has arrived", <-asked.reports)
	}
}

// Else nobody would find out that there is a firewall.
func TestUnkeyedFrameUsesNoReverseStream(t *testing.T) {
	a := newAuthority(t)
	asked, asks := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	asks.pool.Send(asked.at, []byte("hello"))
	nettest.Await(t, asked.got, "a frame")
	asked.pool.Send(walled(t), []byte("anybody?"))
	if r := nettest.Await(t, asked.reports, "a report"); r.refused || len(asks.answers) > 0 {
		t.Errorf("%+v, and %d frames came", r, len(asks.answers))
	}
}

func TestSlowPeerIsNotAskedToDial(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a := newAuthority(t)
	asks, slow := a.talker(t, 1, testAnswers), a.talker(t, 2, testAnswers)
	asks.pool.OnUnreachable(func(at netip.AddrPort) { t.Errorf("%v is called", at) })
	asks.pool.Queue(netip.MustParseAddrPort(l.Addr().String()), slow.key(t), []byte("are you there?"))
	asks.pool.Flush()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(2 * callAfter))
	_, _ = io.Copy(io.Discard, conn) // no word of a handshake meanwhile
	_ = conn.Close()
	nettest.Await(t, asks.reports, "a report")
}
