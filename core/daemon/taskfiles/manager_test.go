package taskfiles

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"hb/core"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// someFiles is a node's part that keeps files. Of the members it hears what view says, and
// they can be called by dial.
func someFiles(t *testing.T, view func() status.MembersView, dial func(context.Context, netip.AddrPort) (net.Conn, error)) *Manager {
	var group sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	ask := func(_ context.Context, q node.Request) <-chan node.Reply {
		out := make(chan node.Reply, 1)
		switch q := q.(type) {
		case status.GetMembers:
			v := view()
			v.Members = slices.DeleteFunc(v.Members, func(m status.MemberView) bool { return q.Of != nil && !slices.Contains(q.Of, m.ID) })
			out <- node.Reply{Body: v, Last: true}
		case tasks.GetBlobs:
			out <- node.Reply{Body: tasks.BlobsView{}, Last: true}
		}
		return out
	}
	dir := t.TempDir()
	f := New(Options{DataDir: dir, Store: blobs.Open(dir + "/blobs"), Dial: dial, Ask: ask, Spawn: group.Go, Context: ctx})
	t.Cleanup(func() {
		cancel()
		group.Wait()
		f.Fetcher.Close()
	})
	return f
}

// A member whose process hangs answers nothing, and its kernel keeps the stream open.
func TestNobodyWaitsForEverForAMemberThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		hangs := status.MemberView{ID: 2, Addr: netip.MustParseAddrPort("127.0.0.1:1"), Status: core.Alive}
		called := make(chan struct{}, 9)
		f := someFiles(t, func() status.MembersView {
			now := hangs
			if down.Load() {
				now.Status = core.Dead
			}
			return status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}, now}}
		}, func(context.Context, netip.AddrPort) (net.Conn, error) {
			here, there := net.Pipe()
			t.Cleanup(func() { _ = there.Close() })
			called <- struct{}{}
			return here, nil
		})
		id, _, err := f.store.Put(bytes.NewReader([]byte("x")), 1)
		if err != nil {
			t.Fatal(err)
		}
		kept, left := make(chan error, 1), make(chan error, 1)
		go func() { kept <- f.keep(t.Context(), id, Peer{ID: hangs.ID, Addr: hangs.Addr}) }()
		go func() {
			_, err := f.openResults(t.Context(), hangs.ID, 1, control.FileQuery{})
			left <- err
		}()
		<-called
		<-called
		down.Store(true)
		if err := <-kept; err == nil {
			t.Error("it counts as a copy")
		}
		if err := <-left; err == nil {
			t.Error("what a task has left is there")
		}
	})
}

func TestATaskGetsNoDamagedInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := someFiles(t, func() status.MembersView {
			return status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}}
		}, nil)
		id, size, err := f.store.Put(bytes.NewReader([]byte("input")), 5)
		if err != nil {
			t.Fatal(err)
		}
		spec := &wire.Spec{Input: &wire.Blob{Id: id[:], Size: uint64(size)}}
		if err := f.Prepare(t.Context(), Attempt{Fence: 1, Spec: spec}); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(f.store.Path(id), []byte("inpvt"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := f.Prepare(t.Context(), Attempt{Fence: 2, Spec: spec}); err == nil {
			t.Error("it is given to the task as it is")
		}
	})
}
