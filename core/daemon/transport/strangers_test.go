package transport

import (
	"net/netip"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"hb/netutil/datagram"
)

func TestTheDatagramsOfAnotherUserAreSkipped(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: without root, the datagrams of other users are NOT tested")
	}
	listenAs := func(uid int) *datagram.UDP {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		_ = unix.Setfsuid(uid)
		udp, err := datagram.ListenUDP(netip.MustParseAddrPort("127.0.0.1:0"))
		_ = unix.Setfsuid(0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = udp.Close() })
		return udp
	}
	node, own, stranger := listenAs(0), listenAs(0), listenAs(54321)
	for _, from := range []*datagram.UDP{stranger, own} {
		if err := from.Write([]byte("ping"), node.Addr()); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := ownDatagrams(node)(); err != nil || got.From != own.Addr() {
		t.Errorf("got a datagram from %v and the error %v, want one from %v", got.From, err, own.Addr())
	}
}
