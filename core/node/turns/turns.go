// Package turns drives the rolling runs, in which a task goes over the members one after
// the other.
//
// Its state is a rolling.Machine, which works only while this node leads. Its inputs are
// the outcomes of applied entries and the passing of time. It proposes whose turn is next,
// and hands leadership over before the leader's own turn. All that must survive a change
// of leader is in the ledger.
package turns

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/tasks/rolling"
)

// Host is what the part needs of its node.
type Host interface {
	// QuorumWithout reports whether the voters have a quorum without those that are away.
	QuorumWithout(away func(core.NodeID) bool) bool
	// Successor returns the voter that should lead after this node, or 0 if none can.
	Successor() core.RaftID
	// HandOver transfers leadership.
	HandOver(to core.RaftID)
}

// A Part gives members their turns.
type Part struct {
	view   cluster.View
	out    cluster.Out
	commit *commit.Pipeline
	host   Host

	machine *rolling.Machine
	stepper part.Stepper[rolling.Event, rolling.Effect]
}

// New returns the part.
func New(env part.Env, host Host) *Part {
	p := &Part{view: env.View, out: env.Out, commit: env.Commit, host: host}
	p.machine = rolling.New(rolling.Options{
		Self: env.View.ID(), Ledger: env.View.Ledger, Voters: env.View.Voters, Wall: env.View.Wall,
		Quorum: host.QuorumWithout, Heir: func() bool { return host.Successor() != 0 },
	})
	p.stepper = part.NewStepper(p.machine.Step, p.perform)
	return p
}

func (p *Part) step(ev rolling.Event) { p.stepper.Do(p.view.Now(), ev) }

func (p *Part) perform(f rolling.Effect) {
	if f.Note != "" {
		p.out.Log(f.Warn, f.Note)
	}
	if to := p.host.Successor(); f.HandOver && to != 0 {
		p.host.HandOver(to)
	}
	if f.Propose != nil && p.view.Leading() {
		p.commit.Decide(f.Propose, nil)
	}
}

// EntryApplied follows the outcomes of one entry.
func (p *Part) EntryApplied(outcomes []ledger.Outcome) { p.step(rolling.Applied{Outcomes: outcomes}) }

// Led takes up the rolling runs of the ledger.
func (p *Part) Led() { p.step(rolling.Led{}) }

// Deposed leaves them to the next leader.
func (p *Part) Deposed() { p.step(rolling.Deposed{}) }

// Advance gives the turns that are due.
func (p *Part) Advance() {
	if p.view.Now() >= p.machine.Next() {
		p.step(rolling.Tick{})
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant { return p.machine.Next() }

// WaitReason returns why a rolling run gives no member its turn now, or "".
func (p *Part) WaitReason(run core.TaskID) string { return p.machine.Waits(run) }
