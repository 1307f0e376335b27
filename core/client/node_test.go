package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/client"
	"hb/core/client/clienttest"
)

func open(t *testing.T) (context.Context, *client.Client) {
	t.Helper()
	c, err := client.Open()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx, c
}

func tryLock(ctx context.Context, c *client.Client, name string) error {
	return c.WithLockOptions(ctx, name, client.LockOptions{NoWait: true}, func(context.Context, uint64) error { return nil })
}

func TestALockStaysUntilACancelledFunctionHasReturned(t *testing.T) {
	ctx, c := open(t)
	inner, cancel := context.WithCancel(ctx)
	defer cancel()
	err := c.WithLock(inner, t.Name(), func(context.Context, uint64) error {
		cancel()
		for range 20 {
			if err := tryLock(ctx, c, t.Name()); !errors.Is(err, client.ErrLocked) {
				t.Errorf("a second client got %v", err)
			}
		}
		return io.ErrShortWrite
	})
	if err != io.ErrShortWrite {
		t.Errorf("got %v, want the function's error", err)
	}
	if err := tryLock(ctx, c, t.Name()); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

func TestAPanicReleasesTheLock(t *testing.T) {
	ctx, c := open(t)
	defer func() {
		if r, err := recover(), tryLock(ctx, c, t.Name()); r != "boom" || err != nil {
			t.Errorf("recovered %v; the next client got %v", r, err)
		}
	}()
	t.Error(c.WithLock(ctx, t.Name(), func(context.Context, uint64) error { panic("boom") }))
}

func TestHoldersTakeTurnsWithRisingFences(t *testing.T) {
	ctx, c := open(t)
	var inside, last atomic.Uint64
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			err := c.WithLock(ctx, t.Name(), func(ctx context.Context, fence uint64) error {
				defer inside.Store(0)
				if n, before := inside.Add(1), last.Swap(fence); n != 1 || fence <= before {
					t.Errorf("%d holders; fence %d after %d", n, fence, before)
				}
				_, err := c.Leader(ctx, false)
				return err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

func TestTheContextEndsBeforeTheLeaseWhenTheNodeHangs(t *testing.T) {
	ctx, _ := open(t)
	node := clienttest.Start(t)
	const lease = 3 * time.Second
	err := node.Client.WithLockOptions(ctx, "x", client.LockOptions{Lease: lease}, func(ctx context.Context, _ uint64) error {
		if err := node.Process.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		// A ticker drops the ticks that this process sleeps through, and the client sleeps with it.
		const ticks = 30
		tick := time.Tick(lease / ticks)
		for range ticks {
			select {
			case <-ctx.Done():
			case <-tick:
			}
		}
		if cause := context.Cause(ctx); cause != client.ErrLockLost {
			t.Errorf("a lease after the node stopped, the context has the cause %v", cause)
		}
		return node.Process.Signal(syscall.SIGCONT)
	})
	if !errors.Is(err, client.ErrLockLost) {
		t.Errorf("got %v, want ErrLockLost", err)
	}
}

func TestWatchersSeeAMemberJoinAndLeadershipMove(t *testing.T) {
	ctx, _ := open(t)
	a := clienttest.Start(t, "--name", "a")
	var b *clienttest.Node
	for members, err := range a.Client.WatchMembers(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			b = a.Join(t, "--name", "b")
			a.Join(t)
		} else if len(members) == 3 {
			break
		}
	}
	if err := a.Client.Wait(ctx, []string{"voters=3"}); err != nil {
		t.Fatal(err)
	}
	turns := 0
	err := a.Client.WhileLeader(ctx, func(turn context.Context, _ uint64) error {
		if turns++; turns == 2 {
			return io.EOF
		}
		_, there := a.Client.Transfer(ctx, "b")
		<-turn.Done()
		_, back := b.Client.Transfer(ctx, "a")
		if err := errors.Join(there, back); err != nil {
			t.Error(err)
		}
		return turn.Err()
	})
	if err != io.EOF || turns != 2 {
		t.Errorf("got %v after %d turns", err, turns)
	}
}

func TestAJobBringsItsScriptFilesAndInput(t *testing.T) {
	ctx, c := open(t)
	dir := t.TempDir()
	script, data := filepath.Join(dir, "s.sh"), filepath.Join(dir, "data")
	long := "cat data -; echo \"$1\"\n#" + strings.Repeat("x", 20<<10)
	if err := errors.Join(os.WriteFile(script, []byte(long), 0o600), os.WriteFile(data, []byte("file "), 0o600)); err != nil {
		t.Fatal(err)
	}
	got := runJob(ctx, t, c, client.Job{Script: script, Argv: []string{"\xff"}, Send: []client.File{{Path: data}}, Stdin: strings.NewReader("input ")})
	if want := "file input \xff\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestErrorsHaveTypes(t *testing.T) {
	ctx, c := open(t)
	_, unknown := c.Task(ctx, api.MintTask().String())
	_, noLines := c.Submit(ctx, client.Job{Argv: []string{"true"}, Lines: [][]byte{}})
	for want, got := range map[error]error{
		client.ErrNotFound: unknown,
		client.ErrBadInput: noLines,
		client.ErrInvalid:  tryLock(ctx, c, ""),
		client.ErrNoNode:   tryLock(ctx, client.New(filepath.Join(t.TempDir(), "none")), "x"),
	} {
		if !errors.Is(got, want) || errors.Is(got, client.ErrDenied) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestOpenReadsTheSocketFromTheConfiguration(t *testing.T) {
	file := filepath.Join(t.TempDir(), "hb.toml")
	text := fmt.Appendf(nil, "[node]\nsocket = %q\n", os.Getenv("HB_SOCKET"))
	t.Setenv("HB_SOCKET", "")
	t.Setenv("HB_CONFIG", file)
	if _, err := client.Open(); err == nil {
		t.Error("a missing HB_CONFIG is ignored")
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, c := open(t)
	if s, err := c.Status(ctx); err != nil || s.Name != "a" {
		t.Errorf("got %v, %v", s, err)
	}
}

func TestTheHolesOfAScriptTakeNoRoomOnTheMember(t *testing.T) {
	ctx, c := open(t)
	const size = 256 << 20
	script := filepath.Join(t.TempDir(), "image")
	const text = "#!/bin/sh\nstat -c '%s %b' \"$0\"; tail -c 3 \"$0\"; exit\n"
	f, err := os.Create(script)
	if err != nil {
		t.Fatal(err)
	}
	_, headErr := f.WriteString(text + strings.Repeat("\n", 4096))
	_, tailErr := f.WriteAt([]byte("end"), size-3)
	if err := errors.Join(headErr, tailErr, f.Close()); err != nil {
		t.Fatal(err)
	}
	out := runJob(ctx, t, c, client.Job{Script: script})
	var length, blocks int64
	var end string
	_, err = fmt.Sscan(out, &length, &blocks, &end)
	if err != nil || length != size || end != "end" || blocks*512 > size/10 {
		t.Errorf("the script's length, blocks and end are %q (%v)", out, err)
	}
}

func TestACommandOfAngleBracketsFitsLikeAnyOther(t *testing.T) {
	ctx, c := open(t)
	word := strings.Repeat("<&>", 20_000)
	out := runJob(ctx, t, c, client.Job{Argv: []string{"sh", "-c", `printf %s "$0" | wc -c`, word}})
	if out != "60000\n" {
		t.Errorf("got %q", out)
	}
}

// runJob runs a job, and returns its standard output.
func runJob(ctx context.Context, t *testing.T, c *client.Client, job client.Job) string {
	t.Helper()
	task, err := c.Submit(ctx, job)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for event, err := range task.Follow(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		if event.Kind == client.Printed {
			out.Write(event.Output.Data)
		}
	}
	return out.String()
}
