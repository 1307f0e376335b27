package owner

import (
	"errors"
	"net"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

const strangerID = 54321

// asUser calls open on a thread whose new sockets belong to a user.
func asUser[T interface{ Close() error }](t *testing.T, uid int, open func() (T, error)) T {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Setfsuid(uid)
	opened, err := open()
	_ = unix.Setfsuid(os.Geteuid())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = opened.Close() })
	return opened
}

// forEachCase runs a test with each finder, address family and user. want is the verdict on that user's sockets.
func forEachCase(t *testing.T, test func(t *testing.T, address string, uid int, want error)) {
	chosen := chosenFinder
	defer func() { chosenFinder = chosen }()
	for name, f := range map[string]finder{"netlink": findByNetlink, "proc": findInProc} {
		chosenFinder = func() finder { return f }
		for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
			t.Run(name+" "+address, func(t *testing.T) {
				l, err := net.Listen("tcp", address)
				if err != nil {
					t.Skip("SKIPPED: without this address, the owners of its sockets are NOT tested: ", err)
				}
				_ = l.Close()
				test(t, address, os.Geteuid(), nil)
				if os.Geteuid() == 0 {
					test(t, address, strangerID, Stranger{strangerID})
				}
			})
		}
	}
}

func wantVerdict(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestTheDiallerLearnsWhoListens(t *testing.T) {
	forEachCase(t, func(t *testing.T, address string, uid int, want error) {
		l := asUser(t, uid, func() (net.Listener, error) { return net.Listen("tcp", address) })
		wantVerdict(t, "the listener", CheckListener(addrOf(l.Addr())), want)
		conn := asUser(t, os.Geteuid(), func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) })
		wantVerdict(t, "before the connection is accepted", CheckDialled(conn.(*net.TCPConn)), want)
		asUser(t, uid, l.Accept)
		_ = l.Close()
		wantVerdict(t, "after it was accepted", CheckDialled(conn.(*net.TCPConn)), want)
	})
}

func TestTheListenerLearnsWhoHasDialled(t *testing.T) {
	forEachCase(t, func(t *testing.T, address string, uid int, want error) {
		l := asUser(t, os.Geteuid(), func() (net.Listener, error) { return net.Listen("tcp", address) })
		dialled := asUser(t, uid, func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) })
		conn := asUser(t, os.Geteuid(), l.Accept).(*net.TCPConn)
		wantVerdict(t, "an open connection", CheckAccepted(conn), want)
		_ = dialled.Close() // the kernel may now show the socket as root's
		wantVerdict(t, "a closed connection", CheckAccepted(conn), ErrGone)
	})
}

func TestTheReceiverLearnsWhoHasSent(t *testing.T) {
	forEachCase(t, func(t *testing.T, address string, uid int, want error) {
		listen := func() (net.PacketConn, error) { return net.ListenPacket("udp", address) }
		to := asUser(t, os.Geteuid(), listen).LocalAddr().(*net.UDPAddr).AddrPort()
		from := asUser(t, uid, listen).LocalAddr().(*net.UDPAddr).AddrPort()
		wantVerdict(t, "the sender", CheckSender(from, to), want)
	})
}
