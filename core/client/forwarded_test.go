package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/client/clienttest"
)

// forward serves a node's socket at another path until ctx ends, as ssh -L does.
func forward(ctx context.Context, t *testing.T, socket string) (path string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "hb") // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	path = filepath.Join(dir, "sock")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("unix", socket)
			if err != nil {
				_ = near.Close()
				continue
			}
			hangUp := func() {
				_ = near.Close()
				_ = far.Close()
			}
			context.AfterFunc(ctx, hangUp)
			pass := func(to, from net.Conn) {
				_, _ = io.Copy(to, from)
				hangUp()
			}
			go pass(near, far)
			go pass(far, near)
		}
	}()
	return path
}

func TestTheEndOfAProxyDoesNotFreeItsClientsLock(t *testing.T) {
	ctx, _ := open(t)
	node := clienttest.Start(t)
	proxy, endProxy := context.WithCancel(ctx)
	defer endProxy()
	forwarded := client.New(forward(proxy, t, node.Socket))

	var working atomic.Bool
	next := make(chan error, 1)
	err := forwarded.WithLockOptions(ctx, "x", client.LockOptions{Lease: 3 * time.Second}, func(held context.Context, _ uint64) error {
		working.Store(true)
		defer working.Store(false)
		endProxy()
		go func() {
			next <- node.Client.WithLock(ctx, "x", func(context.Context, uint64) error {
				if working.Load() {
					return errors.New("it got the lock while the first one still worked")
				}
				return nil
			})
		}()
		<-held.Done()
		return nil
	})
	if !errors.Is(err, client.ErrLockLost) {
		t.Fatalf("the first holder got %v, want ErrLockLost", err)
	}
	if err := <-next; err != nil {
		t.Errorf("the next holder: %v", err)
	}
}

func TestAClientBehindAProxyKeepsItsLockForLongerThanALease(t *testing.T) {
	ctx, _ := open(t)
	node := clienttest.Start(t)
	forwarded := client.New(forward(ctx, t, node.Socket))
	const lease = 3 * time.Second
	err := forwarded.WithLockOptions(ctx, "x", client.LockOptions{Lease: lease}, func(held context.Context, _ uint64) error {
		wait, cancel := context.WithTimeout(held, 3*lease/2)
		defer cancel()
		err := node.Client.WithLock(wait, "x", func(context.Context, uint64) error { return nil })
		if err == nil {
			t.Error("a second client got the lock")
		}
		return context.Cause(held)
	})
	if err != nil {
		t.Error(err)
	}
	if err := tryLock(ctx, node.Client, "x"); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

func TestTheNodeTellsADirectClientFromAForwardedOne(t *testing.T) {
	ctx, _ := open(t)
	node := clienttest.Start(t)
	forwarded := client.New(forward(ctx, t, node.Socket))
	for _, c := range []struct {
		name    string
		client  *client.Client
		direct  bool
		refused bool
	}{
		{"direct", node.Client, true, false},
		{"forwarded", forwarded, true, true},
		{"forwarded, as earlier versions ask", forwarded, false, false},
	} {
		want := api.NewLock{Name: c.name, Session: api.MintSession(), Direct: c.direct}
		err := c.client.Lock(ctx, want, func(*api.Lock) error { return io.ErrShortWrite })
		served := errors.Is(err, io.ErrShortWrite)
		if served == c.refused {
			t.Errorf("%s: got %v", c.name, err)
		}
	}
}

func TestLocalStatusFailsBehindAProxy(t *testing.T) {
	ctx, _ := open(t)
	node := clienttest.Start(t)
	if _, err := node.Client.LocalStatus(ctx); err != nil {
		t.Errorf("directly: got %v, want the status", err)
	}
	_, err := client.New(forward(ctx, t, node.Socket)).LocalStatus(ctx)
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok || fault.Cause != api.CauseForwarded {
		t.Errorf("behind a proxy: got %v, want the cause %s", err, api.CauseForwarded)
	}
}
