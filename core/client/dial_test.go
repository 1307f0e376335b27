package client

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"hb/core"
)

// A service that waits for a node must not give up because it came between the moment in
// which systemd made the socket's directory and that in which the node opened it.
func TestASocketThatANodeIsOpeningKeepsNobodyOut(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "hb.sock")
	if innermost(socket).Gid != 0 {
		t.Skip("SKIPPED: only root makes a directory as systemd does, so it is NOT tested that hb waits for one")
	}
	if now := time.Now(); !opens(socket, now) || opens(socket, now.Add(time.Minute)) || opens(socket, now.Add(-time.Minute)) {
		t.Error("a directory is not judged by its age")
	}
	opened := t.TempDir()
	if err := os.Chown(opened, -1, 1); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]core.Code{socket: core.CodeNoNode, filepath.Join(opened, "hb.sock"): core.CodeDenied} {
		if f := New(path).noNode(&unreached{[]string{path}, []error{syscall.EACCES}}); f.Code != want {
			t.Errorf("%s: %v, exit %d, want %d", path, f, f.Code, want)
		}
	}
}
