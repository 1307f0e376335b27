package nettest

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil"
)

// Namespace is a network namespace, entered by one thread. It ends with the test.
type Namespace struct {
	T   *testing.T
	run chan func()
	TID int
}

// NewNamespace creates a namespace, or skips the test if it cannot.
func NewNamespace(t *testing.T) *Namespace {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: network namespaces need root; broadcast and multicast are NOT tested in this run")
	}
	n := &Namespace{T: t, run: make(chan func())}
	entered := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread must not be used again
		n.TID = unix.Gettid()
		entered <- unix.Unshare(unix.CLONE_NEWNET)
		for f := range n.run {
			f()
		}
	}()
	if err := <-entered; err != nil {
		t.Skipf("SKIPPED: no network namespace here (%v); broadcast and multicast are NOT tested in this run", err)
	}
	t.Cleanup(func() { close(n.run) })
	return n
}

// Do runs f inside; sockets opened there stay there.
func (n *Namespace) Do(f func()) {
	done := make(chan struct{})
	n.run <- func() { defer close(done); f() }
	<-done
}

// IP runs ip(8) inside.
func (n *Namespace) IP(line string) {
	n.T.Helper()
	var out []byte
	var err error
	n.Do(func() { out, err = exec.Command("ip", strings.Fields(line)...).CombinedOutput() })
	if err != nil {
		n.T.Fatalf("ip %s: %v: %s", line, err, out)
	}
}

// Cable makes an interface in each of two namespaces, joined by a cable, with
// addresses.
func Cable(a, b *Namespace, name, addrA, addrB string) {
	a.T.Helper()
	a.IP(fmt.Sprintf("link add %s type veth peer name %s netns %d", name, name, b.TID))
	for n, addr := range map[*Namespace]string{a: addrA, b: addrB} {
		n.IP("addr add " + addr + " brd + dev " + name)
		n.IP("link set " + name + " up")
	}
}

// Interfaces calls netutil.Interfaces inside.
func (n *Namespace) Interfaces(only ...string) []netutil.Interface {
	n.T.Helper()
	var got []netutil.Interface
	var err error
	n.Do(func() { got, err = netutil.Interfaces(only) })
	if err != nil {
		n.T.Fatal(err)
	}
	return got
}

// Timeout is how long a test waits for something that must happen.
const Timeout = 10 * time.Second

// Await receives from a channel, or fails the test after Timeout.
func Await[T any](t *testing.T, c <-chan T, what string) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(Timeout):
		t.Fatalf("waited in vain for %s", what)
		panic("unreachable")
	}
}

// Loopback is 127.0.0.1 with any free port.
func Loopback(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
}
