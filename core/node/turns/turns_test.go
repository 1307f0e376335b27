package turns_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/part/parttest"
	"hb/core/node/turns"
	"hb/core/wire"
)

var run = core.TaskID{1}

// A fixture is the part on member 1 of three, and the part's Host.
type fixture struct {
	*parttest.Cluster
	t         *testing.T
	part      *turns.Part
	fragile   bool // the quorum needs every voter
	successor core.RaftID
	handovers []core.RaftID
}

// newFixture returns a fixture whose ledger has a rolling run, before the part is told to lead.
func newFixture(t *testing.T) *fixture {
	f := &fixture{Cluster: parttest.New(3, nil), t: t, successor: 3}
	f.part = turns.New(f.Env, f)
	f.OnApplied = func(o *ledger.Outcome) { f.part.EntryApplied([]ledger.Outcome{*o}) }
	f.OnAdvance = f.part.Advance
	f.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: run[:], Spec: &wire.Spec{
		Name: "restart", Argv: []string{"restart"}, All: true, Once: true, Parallel: 1, Turns: &wire.Turns{},
	}}}})
	return f
}

func (f *fixture) Successor() core.RaftID  { return f.successor }
func (f *fixture) HandOver(to core.RaftID) { f.handovers = append(f.handovers, to) }

func (f *fixture) QuorumWithout(away func(core.NodeID) bool) bool {
	present := len(slices.DeleteFunc(f.View.Voters(), away))
	return present == 3 || present == 2 && !f.fragile
}

func (f *fixture) apply(c *wire.Command) core.Fence {
	f.t.Helper()
	o := f.Apply(c)[0]
	if o.Verdict != nil {
		f.t.Fatalf("%v is refused: %v", c, o.Verdict)
	}
	f.Settle()
	return o.Fence
}

// finishTurn runs all steps of a member with success.
func (f *fixture) finishTurn(node uint64) {
	f.t.Helper()
	for _, e := range f.Ledger.Elements(run) {
		if e.Target == node {
			fence := f.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: e.Id, Attempt: 1, Node: node, Instance: 1}}})
			f.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: e.Id, Fence: uint64(fence), Result: &wire.Result{}}}})
		}
	}
}

// wantTurns checks which members have been given their turn so far.
func (f *fixture) wantTurns(want ...uint64) {
	f.t.Helper()
	f.Settle()
	var got []uint64
	for _, c := range f.Committed {
		if drain := c.GetDrain(); drain != nil {
			got = append(got, drain.Node)
		}
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("turns %v, want %v", got, want)
	}
}

func TestMembersTakeTurnsAndTheLeaderHandsOverBeforeItsOwn(t *testing.T) {
	f := newFixture(t)
	f.part.Led()
	f.wantTurns(2)
	f.finishTurn(2)
	f.wantTurns(2, 3)
	if len(f.handovers) != 0 {
		t.Fatalf("handovers %v during the turn of another member", f.handovers)
	}
	f.finishTurn(3)
	f.wantTurns(2, 3)
	if !slices.Equal(f.handovers, []core.RaftID{3}) {
		t.Errorf("handovers %v, want one to 3", f.handovers)
	}
}

func TestALeaderWithoutASuccessorTakesItsTurn(t *testing.T) {
	f := newFixture(t)
	f.successor = 0
	f.part.Led()
	f.Settle()
	f.finishTurn(2)
	f.finishTurn(3)
	f.wantTurns(2, 3, 1)
	if len(f.handovers) != 0 {
		t.Errorf("handovers %v", f.handovers)
	}
}

func TestOnlyTheLeaderGivesTurnsAndTheNextContinuesFromTheLedger(t *testing.T) {
	f := newFixture(t)
	f.Pass(2 * time.Second)
	f.wantTurns()
	f.part.Led()
	f.wantTurns(2)
	f.part.Deposed()
	f.finishTurn(2)
	f.wantTurns(2)
	if next := f.part.Next(); next != core.Never {
		t.Errorf("a deposed part is due at %v", next)
	}
	f.part = turns.New(f.Env, f)
	f.part.Led()
	f.wantTurns(2, 3)
}

func TestARunWaitsWhileTheQuorumNeedsEveryVoter(t *testing.T) {
	f := newFixture(t)
	f.fragile = true
	f.part.Led()
	f.Pass(3 * time.Second)
	f.wantTurns()
	const why = "without n2 too few of the voters would be there"
	if got := f.part.WaitReason(run); got != why || len(f.Lines) != 1 || !strings.HasSuffix(f.Lines[0], why) {
		t.Errorf("Waits = %q with the log %q, want %q once in both", got, f.Lines, why)
	}
	f.fragile = false
	f.Pass(time.Second)
	f.wantTurns(2)
	if got := f.part.WaitReason(run); got != "" {
		t.Errorf("Waits = %q during a turn", got)
	}
}
