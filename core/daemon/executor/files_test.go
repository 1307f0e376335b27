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
			f.fetch(&wire.Grant{Fence: fence + 1, Spec: &wire.Spec{Input: &wire.Blob{Id: make([]byte, 32), Size: 1}}}, policy.Account{})
		}
		synctest.Wait()
		f.cancel(2) // the leader wants it back
		if got := (<-told).(node.FilesFetched); got.Fence != 1 || got.Why == "" || got.Lost || time.Since(began) != giveBackAfter {
			t.Errorf("after %v it says %+v", time.Since(began), got)
		}
		if synctest.Wait(); len(told) > 0 {
			t.Errorf("of what was taken back it says %+v", <-told)
		}
	})
}

func TestAJobWithoutRoomFailsAfterTenMinutes(t *testing.T) {
	var s stalls
	line := func(id string) *wire.Grant { return &wire.Grant{Task: []byte(id), Spec: &wire.Spec{Name: "job"}} }
	for i, step := range []struct {
		minute int
		task   string
		room   bool
		fails  bool
	}{
		{0, "a", false, false},
		{9, "a", false, false},
		{10, "a", false, true},
		{10, "b", false, false}, // another member may have room for it
		{11, "b", false, true},
		{11, "c", true, false},
		{12, "b", false, false},
		{30, "b", false, false}, // it has not been here meanwhile
	} {
		if step.room {
			s.end(line(step.task))
		} else if got := s.refuse(time.Unix(int64(60*step.minute), 0), line(step.task)); got != step.fails {
			t.Errorf("step %d: fails = %v", i, got)
		}
	}
}
