package node

import (
	"slices"
	"testing"

	"fmt"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/node/status"
	"hb/core/wire"
)

func TestWhoIsForgottenDidNotLeaveOnItsOwnWish(t *testing.T) {
	s := found(t)
	up := &wire.Row{Id: 9, Raft: 9, Name: "web9", Addr: "10.0.0.2:7117", Instance: 1, Status: uint32(core.Alive), Features: uint32(core.FeaturesNow)}
	for _, c := range []*wire.Command{
		{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{up}}}},
		{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: 9, Instance: 1, Force: true}}},
	} {
		applied := false
		s.n.commit.Decide(c, func(commit.Result) { applied = true })
		s.until(fmt.Sprintf("applies %T", c.Body), func() bool { return applied })
	}
	var told []string
	for _, r := range s.ask(status.FollowEvents{}) {
		if rec, _ := r.Body.(Record); rec.Kind == "member-left" {
			told = append(told, rec.Subject+" "+rec.Detail)
		}
	}
	if want := []string{"web9 forgotten by its cluster"}; !slices.Equal(told, want) {
		t.Errorf("the events say %q, not %q", told, want)
	}
}
