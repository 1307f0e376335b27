package daemon

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/config"
	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/taskfiles"
	"hb/core/wire"
)

// The server asks for these at run time.
var _ interface {
	control.Files
	control.Reserves
	control.Deltas
	control.Replicas
} = (*daemon)(nil)

func TestAMemberWithoutTheFilesDoesNotDrawAllTasksThatOthersCouldRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ask := func(context.Context, node.Request) <-chan node.Reply {
			out := make(chan node.Reply, 1)
			out <- node.Reply{Body: status.MembersView{Members: []status.MemberView{{ID: 1, Self: true}}, Isolated: true}}
			return out
		}
		f, told, began := &files{dataDir: t.TempDir(), ctx: t.Context(), spawn: func(do func()) { go do() }}, make(chan node.FilesFetched, 9), time.Now()
		f.Manager = taskfiles.New(taskfiles.Options{Store: blobs.Open(f.dataDir + "/blobs"), Ask: ask})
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

func TestANamedTaskIsToldItsLine(t *testing.T) {
	added := []string{"HB_ARRAY_INDEX=2", "HB_ARRAY_ID=x", "HB_ARRAY_INDEX=7", "HB_ARRAY_ITEM=a \xff.txt"}
	env := environment(&wire.Grant{Task: make([]byte, 16)}, added, nil, "n", 1)
	for _, want := range added[1:] {
		if !slices.Contains(env, want) {
			t.Errorf("the environment has no %q: %q", want, env)
		}
	}
	d := definitions{byName: map[string]*definition{"job": {Task: &config.Task{Command: []string{"/bin/true"}}}}}
	if _, err := d.complete(&wire.RunnerExec{}, &wire.Spec{Name: "job", Env: added}); err != nil {
		t.Error(err)
	}
}
