package work_test

import (
	"math/rand/v2"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/part/parttest"
	"hb/core/node/work"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

var task = core.TaskID{1}

// A fixture is the part on member 1 of three, and the part's Host. Its journal is synced at
// each Settle.
type fixture struct {
	*parttest.Cluster
	t    *testing.T
	part *work.Part

	obstacle          string
	leaving, stopping bool

	unsynced uint64        // the last write to the journal, or 0
	execs    []*wire.Grant // what the runner process was told to start
	reports  []core.Load
}

// newFixture returns a fixture with two slots in a cluster that leader leads.
func newFixture(t *testing.T, leader core.NodeID) *fixture {
	f := &fixture{Cluster: parttest.New(3, nil), t: t}
	f.Leader = leader
	f.part = work.New(f.Env, f, work.Options{Slots: 2, Boot: "boot", Rand: rand.New(rand.NewPCG(1, 2))})
	f.OnApplied = func(o *ledger.Outcome) {
		f.part.Applied(o)
		f.part.EntryApplied([]ledger.Outcome{*o})
	}
	f.OnAdvance = f.advance
	f.part.StepRunner(runner.Tick{})
	if leader == 1 {
		f.part.Led()
	}
	f.Settle()
	return f
}

func (f *fixture) advance() {
	f.part.AdvanceDispatcher()
	f.part.AdvanceRunner()
	if seq := f.unsynced; seq != 0 {
		f.unsynced = 0
		f.part.StepRunner(runner.Journaled{Seq: seq})
	}
	f.part.AdvanceOffer()
	f.part.AdvanceLoad()
}

func (f *fixture) Perform(effect runner.Effect) {
	switch e := effect.(type) {
	case runner.Journal:
		f.unsynced = e.Seq
	case runner.Start:
		f.execs = append(f.execs, e.Grant)
	}
}

func (f *fixture) ReportLoad(load core.Load)       { f.reports = append(f.reports, load) }
func (f *fixture) Obstacle() string                { return f.obstacle }
func (f *fixture) Leaving() bool                   { return f.leaving }
func (f *fixture) Stopping() bool                  { return f.stopping }
func (*fixture) AskLease(*wire.LeaseAsk)           {}
func (*fixture) Started(dispatch.Start)            {}
func (*fixture) TurnWaitReason(core.TaskID) string { return "" }

func spec(on string) *wire.Spec { return &wire.Spec{Name: "true", Argv: []string{"true"}, On: on} }

func submit(on string) *wire.Command {
	return &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: task[:], Spec: spec(on)}}}
}

// grantTo has the dispatcher place the task on a member, and returns the attempt's fence.
func (f *fixture) grantTo(node core.NodeID) uint64 {
	f.t.Helper()
	f.part.HandleLoad(node, core.Load{Slots: 2})
	f.Apply(submit(f.View.Name(node)))
	f.Settle()
	attempts := f.record().Attempts
	if len(attempts) != 1 || core.NodeID(attempts[0].Node) != node {
		f.t.Fatalf("attempts %v, want one on %v", attempts, node)
	}
	return attempts[0].Fence
}

func (f *fixture) record() *wire.Task {
	t, _ := f.Ledger.Task(task)
	return t
}

// start and exit play the runner process.
func (f *fixture) start(fence uint64) {
	f.part.StepRunner(runner.Answer{Body: &wire.FromRunner_Started{Started: &wire.Started{Fence: fence, Pid: 100, Boot: "boot"}}})
	f.Settle()
}

func (f *fixture) exit(fence uint64) {
	f.part.StepRunner(runner.Answer{Body: &wire.FromRunner_Ended{Ended: &wire.Done{Fence: fence, Result: &wire.Result{}}}})
	f.Settle()
}

func (f *fixture) ask(q work.Request) uint64 {
	id := f.Open("")
	f.part.Handle(id, q)
	f.Settle()
	return id
}

func (f *fixture) Warnings() []*wire.SharedWarning { return nil }
