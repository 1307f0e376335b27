package rolling

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestTheWaitForARestartedVoterDoesNotCountTowardsTheTimeLimit(t *testing.T) {
	c, brief := newCrew(t, 3, 1), core.TaskID{2}
	c.pass(time.Minute)
	c.lead(1)
	c.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: brief[:], Spec: &wire.Spec{
		Name: "restart", Argv: []string{"restart"}, All: true, Once: true, Parallel: 1,
		Turns: &wire.Turns{}, TimeLimitNanos: int64(5 * time.Second),
	}}}})
	c.now = c.now.Add(time.Second)
	c.step(c.state.Elements(brief)[1], 0)
	c.apply(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{2}, Instances: []uint32{1}, Reason: ledger.Restart}}})
	c.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{{Id: 2, Name: "n2", Instance: 2, Features: uint32(core.FeaturesNow)}}}}})
	c.step(c.state.Elements(brief)[2], 0)
	c.pass(stableAfter - 2*again)
	c.wantWait(brief, "n2 has only just come back")
	c.pass(2 * again)
	if m, _ := c.state.Directory().Member(1); !m.Drained && c.leader == 1 {
		t.Errorf("the last member does not get its turn; warnings: %q", c.warned)
	}
}
