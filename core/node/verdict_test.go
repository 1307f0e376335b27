package node

import (
	"testing"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// A part that passes a verdict to Propose gets nothing into the log, so the part's own tests fail.
func TestALeaderCannotProposeAVerdictAsARequest(t *testing.T) {
	s := crowded(t)
	for _, c := range []*wire.Command{
		{Body: &wire.Command_ReleaseLock{ReleaseLock: &wire.ReleaseLock{Lost: true}}},
		{Body: &wire.Command_SetLockReady{SetLockReady: &wire.SetLockReady{}}},
		{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{}}},
		{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{7}}}},
		{Body: &wire.Command_Forget{Forget: &wire.Forget{Lapsed: true}}},
		{Body: &wire.Command_SetHealth{SetHealth: &wire.Health{}}},
		{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{}}},
	} {
		var got *core.Fault
		s.n.commit.Propose(c, func(r commit.Result) { got = r.Err() })
		if got == nil || got.Code != core.CodeDenied {
			t.Errorf("%T: got %v, want a refusal", c.Body, got)
		}
	}
}
