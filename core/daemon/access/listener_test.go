package access

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"hb/netutil"
	"hb/netutil/nettest"
)

// A cleaner of temporary files takes the socket away, then its whole directory.
func TestRemovedSocketIsRecreated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	path := filepath.Join(dir, "s")
	s, err := newRecreatingListener(path, func() (*net.UnixListener, error) {
		return netutil.ListenUnix(path, netutil.Unix{Socket: 0o600, Dir: 0o700, Group: -1})
	})
	if err != nil {
		t.Fatal(err)
	}
	came := make(chan error)
	go func() {
		for {
			conn, err := s.Accept()
			if err == nil {
				_ = conn.Close()
			}
			came <- err
			if err != nil {
				return
			}
		}
	}()
	call := func() {
		t.Helper()
		conn, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := nettest.Await(t, came, "the client"); err != nil {
			t.Fatal(err)
		}
	}
	call()
	for _, gone := range []string{path, dir} {
		if !s.exists() {
			t.Errorf("before %s was removed, the socket is not there", gone)
		}
		if err := os.RemoveAll(gone); err != nil {
			t.Fatal(err)
		}
		if s.exists() {
			t.Errorf("%s was removed, and the socket is there", gone)
		}
		if err := s.open(); err != nil {
			t.Fatal(err)
		}
		call()
	}
	// Somebody else's is left alone.
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	other, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := s.open(); err == nil || s.exists() {
		t.Errorf("it took the place of another's: %v", err)
	}
	_ = s.Close()
	if err := nettest.Await(t, came, "the end"); err == nil {
		t.Error("it accepts clients after its end")
	}
}
