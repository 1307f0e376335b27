package sshrelay

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/yamux"

	"hb/core/client"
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
	way := &Tunnel{host: "web1", limit: time.Minute} // the old connection gets only staleAfter
	conn, err := way.Dial()
	if err != nil {
		t.Fatalf("it does not connect anew: %v", err)
	}
	if err := errors.Join(conn.Close(), way.session.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestARequestIsCancelledWhateverTheLinkDoes(t *testing.T) {
	for name, note := range map[string][]byte{"no answer": []byte("x"), "a stalled upload": make([]byte, 1<<20)} {
		near, far := net.Pipe()
		session, err := yamux.Client(near, relayOptions())
		if err != nil {
			t.Fatal(err)
		}
		cl := client.New()
		cl.Dial = (&Tunnel{session: session}).Dial
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			_, _ = io.ReadFull(far, make([]byte, 50)) // the request has begun, and now the link is lost
			cancel()
		}()
		done := make(chan error, 1)
		go func() {
			_, err := cl.Append(ctx, note)
			done <- err
		}()
		select {
		case err := <-done:
			if !errors.Is(err, context.Canceled) {
				t.Errorf("%s: %v", name, err)
			}
		case <-time.After(30 * time.Second):
			t.Errorf("%s: the request does not end", name)
		}
		_ = session.Close()
	}
}
