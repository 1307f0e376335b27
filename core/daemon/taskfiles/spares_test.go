package taskfiles

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/node/status"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

// An array has a shared file, and runs on one member.
type array struct {
	*Manager
	t     *testing.T
	files *wire.Blob
}

func newArray(t *testing.T) array {
	m := someFiles(t, func() status.MembersView {
		return status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}}
	}, nil)
	t.Cleanup(m.Spares.Close)
	path := t.TempDir() + "/model"
	var packed bytes.Buffer
	errWrite := os.WriteFile(path, bytes.Repeat([]byte("sent"), blobs.PieceSize), 0o644)
	errPack := bundle.Pack(&packed, []bundle.Item{{Path: path, Name: "model"}})
	id, size, errPut := m.store.Put(&packed, int64(packed.Len()))
	if err := errors.Join(errWrite, errPack, errPut); err != nil {
		t.Fatal(err)
	}
	return array{m, t, &wire.Blob{Id: id[:], Size: uint64(size)}}
}

// run prepares and ends an element of a submitter, and returns the inode that it ran with.
func (a array) run(f core.Fence, by string) uint64 {
	a.t.Helper()
	spec := &wire.Spec{Files: a.files, By: by, Env: []string{fmt.Sprint(ledger.EnvArrayIndex, "=", uint64(f))}}
	if err := a.Prepare(a.t.Context(), Attempt{Fence: f, Spec: spec, User: func() *wire.RunnerUser { return nil }}); err != nil {
		a.t.Fatal(err)
	}
	info, err := os.Stat(workdir.Path(a.o.DataDir, f) + "/model")
	if err != nil {
		a.t.Fatal(err)
	}
	a.Spares.End(a.t.Context(), f, a.o.Spawn)
	a.Spares.Wait(f)
	return info.Sys().(*syscall.Stat_t).Ino
}

func (a array) wantSpares(want int) {
	a.t.Helper()
	if entries, _ := os.ReadDir(workdir.SparesDir(a.o.DataDir)); len(entries) != want {
		a.t.Fatalf("got %d spares, want %d", len(entries), want)
	}
}

func TestAnElementWithASpareDoesNotReadTheSharedFile(t *testing.T) {
	a := newArray(t)
	a.run(1, "ann")
	spare := a.run(2, "ann")
	if a.run(3, "bob") == spare {
		t.Error("another submitter has got the spare")
	}
	blob, err := os.OpenFile(a.store.Path(blobs.ID(a.files.Id)), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = blob.WriteAt(make([]byte, 2*blobs.PieceSize), 0) // reading that would fail
	if err := errors.Join(err, blob.Close()); err != nil {
		t.Fatal(err)
	}
	if got := a.run(4, "ann"); got != spare {
		t.Errorf("the element ran with inode %d, want the spare %d", got, spare)
	}
}

func TestSparesGoAtAStartAndAfterTheirTask(t *testing.T) {
	for _, isWorker := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a := newArray(t)
			a.o.Worker = isWorker
			a.run(1, "ann")
			a.run(2, "ann")
			a.wantSpares(1)
			a.o.Spawn(a.expireSpares)
			synctest.Wait()
			a.wantSpares(0)
			a.run(3, "ann")
			pass(expireEvery + time.Second)
			if isWorker {
				a.wantSpares(1)
				pass(workerSpareGap)
			}
			a.wantSpares(0)
		})
	}
}
