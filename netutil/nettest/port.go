package nettest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"
)

// ReserveAddress returns a loopback address with a port that no other test gets until this one ends.
// It is for a node that must bind the port itself, perhaps several times, and for an address where
// nobody may listen. All other tests should listen on port 0, and pass the listener on.
//
// The port is below those that the kernel assigns, and an abstract socket marks it as taken.
func ReserveAddress(t testing.TB) string {
	t.Helper()
	for range 1000 {
		address := fmt.Sprint("127.0.0.1:", 20000+rand.IntN(12000))
		mark, err := net.Listen("unix", "@hb-test-"+address)
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = mark.Close() })
		if isFree(address) {
			return address
		}
	}
	t.Fatal("there is no free port")
	return ""
}

// isFree reports whether no other program uses an address. It binds no socket to find out, because
// a child that a parallel test forks at that moment would hold the port until its exec.
func isFree(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
