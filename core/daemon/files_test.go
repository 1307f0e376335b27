package daemon

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
func someFiles(t *testing.T, view func() status.MembersView, dial func(context.Context, netip.AddrPort) (net.Conn, error)) *files {
	var group sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	f := &files{dataDir: t.TempDir(), ctx: ctx, spawn: group.Go, under: map[core.Fence]context.CancelFunc{}}
	f.ask = func(_ context.Context, q node.Request) <-chan node.Reply {
		out := make(chan node.Reply, 1)
		switch q.(type) {
		case status.GetMembers:
			out <- node.Reply{Body: view(), Last: true}
		case tasks.GetBlobs:
			out <- node.Reply{Body: tasks.BlobsView{}, Last: true}
		}
		return out
	}
	f.store = blobs.Open(f.dataDir + "/blobs")
	f.fetcher = blobs.NewFetcher(f.store, func() netip.AddrPort { return *f.self.Load() }, dial)
	f.self.Store(new(netip.AddrPort))
	t.Cleanup(func() {
		cancel()
		group.Wait()
		f.fetcher.Close()
	})
	return f
}

// A member whose process hangs answers nothing, and its kernel keeps the stream open.
func TestNobodyWaitsForEverForAMemberThatHangs(t *testing.T) {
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
		t.Cleanup(func() { there.Close() })
		called <- struct{}{}
		return here, nil
	})
	id, _, err := f.store.Put(bytes.NewReader([]byte("x")), 1)
	if err != nil {
		t.Fatal(err)
	}
	kept, left := make(chan error, 1), make(chan error, 1)
	go func() { kept <- f.keep(id, member{hangs.ID, hangs.Addr}) }()
	go func() {
		_, err := f.left(t.Context(), hangs.ID, 1, control.FileQuery{})
		left <- err
	}()
	<-called
	<-called
	down.Store(true)
	if err := await(t, kept, "the end of the wait for a member that is down"); err == nil {
		t.Error("it counts as a copy")
	}
	if err := await(t, left, "the end of the wait for what a task has left"); err == nil {
		t.Error("what a task has left is there")
	}
}

func TestAMemberWithoutTheFilesDoesNotDrawAllTasksThatOthersCouldRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alone := func() status.MembersView {
			return status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}, Isolated: true}
		}
		f, told, began := someFiles(t, alone, nil), make(chan node.FilesFetched, 9), time.Now()
		f.tell = func(ev node.Event) bool {
			told <- ev.(node.FilesFetched)
			return true
		}
		for fence := range uint64(2) {
			f.bring(&wire.Grant{Fence: fence + 1, Spec: &wire.Spec{Input: &wire.Blob{Id: make([]byte, 32), Size: 1}}}, account{})
		}
		synctest.Wait()
		f.forget(2) // the leader wants it back
		if got := <-told; got.Fence != 1 || got.Why == "" || got.Lost || time.Since(began) != giveBackAfter {
			t.Errorf("after %v it says %+v", time.Since(began), got)
		}
		if synctest.Wait(); len(told) > 0 {
			t.Errorf("of what was taken back it says %+v", <-told)
		}
	})
}

func TestATaskGetsNoDamagedInput(t *testing.T) {
	f := someFiles(t, func() status.MembersView {
		return status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}}
	}, nil)
	id, size, err := f.store.Put(bytes.NewReader([]byte("input")), 5)
	if err != nil {
		t.Fatal(err)
	}
	spec := &wire.Spec{Input: &wire.Blob{Id: id[:], Size: uint64(size)}}
	if err := f.prepare(t.Context(), 1, spec, account{}); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(f.store.Path(id), []byte("inpvt"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := f.prepare(t.Context(), 2, spec, account{}); err == nil {
		t.Error("it is given to the task as it is")
	}
}
