package sshrelay

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestADeadConnectionIsReplaced is about a laptop that changes its network: the connection
// that commands share is dead then, and nothing says so before TCP gives up.
func TestADeadConnectionIsReplaced(t *testing.T) {
	dir := t.TempDir()
	bin := filepath.Join(dir, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	// What goes through the old connection is never answered.
	ssh := `#!/bin/sh
case "$*" in
*"-O stop"*) rm "$OLD" ;;
*-fN*) touch "$OLD.new" ;;
*) [ -e "$OLD.new" ] && echo "hb relay 1"; exec cat >/dev/null ;;
esac
`
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(ssh), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	t.Setenv("XDG_RUNTIME_DIR", dir)
	path := filepath.Join(dir, fmt.Sprintf("hb-via-%x", sha256.Sum256([]byte("web1")))[:23])
	t.Setenv("OLD", path)
	old, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	way := &Tunnel{host: "web1", limit: 2 * time.Second}
	conn, err := way.Dial()
	if err != nil {
		t.Fatalf("it does not connect anew: %v", err)
	}
	if err := errors.Join(conn.Close(), way.session.Close()); err != nil {
		t.Fatal(err)
	}
}
