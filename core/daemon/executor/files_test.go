package executor

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/daemon/policy"
	"hb/core/daemon/service/servicetest"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

func TestAttemptWithoutFilesIsGivenBackAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, told := servicetest.NewEnv(t, func(node.Request) any {
			return status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}, Isolated: true}
		})
		f, began := &attemptFiles{env: env, dataDir: t.TempDir()}, time.Now()
		f.Manager = taskfiles.New(taskfiles.Options{Store: blobs.Open(f.dataDir + "/blobs"), Ask: env.Ask})
		for fence := range uint64(2) {
			g := &wire.Grant{Fence: fence + 1, Spec: &wire.Spec{Input: &wire.Blob{Id: make([]byte, 32), Size: 1}}}
			f.fetch(node.FetchFiles{Grant: g}, policy.Account{})
		}
		synctest.Wait()
		f.cancel(2, func() {}) // the leader wants it back
		if got := (<-told).(node.FilesFetched); got.Fence != 1 || got.Why == "" || got.Lost || time.Since(began) != giveBackAfter {
			t.Errorf("after %v it says %+v", time.Since(began), got)
		}
		if synctest.Wait(); len(told) > 0 {
			t.Errorf("of what was taken back it says %+v", <-told)
		}
	})
}

func TestSharedFilesAreTakenBackBeforeTheRunnerDropsThem(t *testing.T) {
	env, told := servicetest.NewEnv(t, nil)
	dir := t.TempDir()
	store := blobs.Open(dir + "/blobs")
	f := &attemptFiles{env: env, dataDir: dir, Manager: taskfiles.New(taskfiles.Options{DataDir: dir, Store: store})}
	var packed bytes.Buffer
	errWrite := os.WriteFile(dir+"/model", []byte("sent"), 0o644)
	errPack := bundle.Pack(&packed, []bundle.Item{{Path: dir + "/model", Name: "model"}})
	id, size, errPut := store.Put(&packed, -1)
	if err := errors.Join(errWrite, errPack, errPut); err != nil {
		t.Fatal(err)
	}
	spec := &wire.Spec{Files: &wire.Blob{Id: id[:], Size: uint64(size)}, Env: []string{ledger.EnvArrayIndex + "=1"}}
	f.fetch(node.FetchFiles{Grant: &wire.Grant{Fence: 1, Spec: spec}}, policy.Account{})
	if got := (<-told).(node.FilesFetched); got.Why != "" {
		t.Fatal(got.Why)
	}
	spares := make(chan int, 1)
	f.cancel(1, func() {
		entries, _ := os.ReadDir(workdir.SparesDir(dir))
		spares <- len(entries)
	})
	if got := <-spares; got != 1 {
		t.Errorf("got %d spares when the directory is dropped, want 1", got)
	}
}
