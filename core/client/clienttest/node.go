// Package clienttest starts development nodes for the tests of programs that use
// hb/core/client. The nodes listen only on loopback, and run any command as the test's user.
package clienttest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core/client"
)

// startTime is how long a node may take to become ready, and to stop.
const startTime = time.Minute

// Node is a running development node.
type Node struct {
	Client *client.Client
	Socket string
	// Process is the node, for tests that stop or kill it.
	Process *os.Process

	dir    string
	exited chan struct{}
}

// Start starts a cluster of one node, and stops it when the test ends. The program is the one
// that HB_BINARY names, or else hb in PATH. args are further flags of hb node.
func Start(t testing.TB, args ...string) *Node {
	t.Helper()
	n, err := Launch(args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// Join starts another member of n's cluster, like Start.
func (n *Node) Join(t testing.TB, args ...string) *Node {
	t.Helper()
	list, err := n.Client.Members(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range list.Members {
		if m.Self && m.Address != nil {
			return Start(t, append([]string{"--seed", *m.Address}, args...)...)
		}
	}
	t.Fatal("the node has no address")
	return nil
}

// Launch is Start for use outside a test, as in TestMain. The caller must call Close.
func Launch(args ...string) (*Node, error) {
	dir, err := os.MkdirTemp("", "hb") // short: the path of a socket has at most 107 bytes
	if err != nil {
		return nil, err
	}
	n := &Node{Socket: filepath.Join(dir, "sock"), dir: dir, exited: make(chan struct{})}
	n.Client = client.New(n.Socket)
	logPath := filepath.Join(dir, "log")
	log, err := os.Create(logPath)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	defer log.Close()
	cmd := exec.Command(cmp.Or(os.Getenv("HB_BINARY"), "hb"), append([]string{
		"node", "--dev", "--socket", n.Socket, "--data", filepath.Join(dir, "data"), "--bind", "127.0.0.1:0", "--name", filepath.Base(dir),
	}, args...)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "HB_") })
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM} // if the test crashes
	ctx, cancel := context.WithTimeout(context.Background(), startTime)
	defer cancel()
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Pdeathsig fires when the starting thread ends
		err := cmd.Start()
		if started <- err; err == nil {
			_ = cmd.Wait() // tests may kill the node
			cancel()
			close(n.exited)
		}
	}()
	if err := <-started; err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	n.Process = cmd.Process
	if err := n.Client.Wait(ctx, []string{"ready", "leader"}); err != nil {
		printed, readErr := os.ReadFile(logPath)
		return nil, errors.Join(fmt.Errorf("hb node did not become ready: %w\n%s", err, printed), readErr, n.Close())
	}
	return n, nil
}

// Close stops the node, and removes its files.
func (n *Node) Close() (err error) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGCONT} {
		if e := n.Process.Signal(sig); !errors.Is(e, os.ErrProcessDone) {
			err = errors.Join(err, e)
		}
	}
	select {
	case <-n.exited:
	case <-time.After(startTime):
		err = errors.Join(errors.New("hb node did not stop"), n.Process.Kill())
	}
	return errors.Join(err, os.RemoveAll(n.dir))
}
