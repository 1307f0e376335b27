package executor

import (
	"testing"
	"testing/synctest"
	"time"

	"hb/core/daemon/policy"
	"hb/core/daemon/service/servicetest"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/node/status"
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
