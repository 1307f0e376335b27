// Package warnings carries the problems that only one machine can find, such as a full disk, to
// all members.
//
// A machine's driver finds them; see package problems. The machine sends them to the leader when
// they change, and repeats them while it has any ([Reporter]). The leader keeps them in memory
// until they expire ([Board]), and adds them to its answer when a member asks for the problems of
// tasks. They stay out of the log, because a full disk is what keeps the log from being written.
//
// Invariants:
//   - A machine that has no warning sends nothing, except once when its last one ends.
//   - What the leader keeps of a machine is bounded, and is freed once the machine is silent.
//   - An answer has a bounded number of warnings for each code of the members, and for each pool.
//   - No remedy of a worker is passed on, because people paste remedies.
package warnings

import (
	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/part"
	"hb/core/wire"
)

// A Part sends a member's own warnings, and keeps those that the member gets as the leader.
type Part struct {
	view  cluster.View
	out   cluster.Out
	own   Reporter
	board Board
}

// New returns a Part without warnings.
func New(env part.Env) *Part { return &Part{view: env.View, out: env.Out} }

// Set replaces this node's own warnings.
func (p *Part) Set(list []*wire.Warning) { p.own.Set(list) }

// HandleReport takes the warnings of a member, or of a worker in a pool. This node need not lead
// yet: the others may learn of its election before it has applied the log.
func (p *Part) HandleReport(from core.NodeID, pool string, report *wire.Warnings) {
	p.board.Put(p.view.Now(), from, pool, report.GetList())
}

// Shared returns the warnings of all machines, as the leader passes them on.
func (p *Part) Shared() []*wire.SharedWarning { return p.board.Shared(p.view.Now()) }

// Advance sends this node's warnings if they are due, and frees those of others that have expired.
func (p *Part) Advance() {
	now := p.view.Now()
	p.board.Sweep(now)
	leader := p.view.Leader()
	report := p.own.Take(now, leader.ID, leader.Term)
	if report == nil || leader.ID == 0 {
		return
	}
	if leader.ID == p.view.ID() {
		p.HandleReport(leader.ID, "", report)
		return
	}
	// The last release would complain of the frame.
	if row, _ := p.view.Table().Get(leader.ID); row.Features >= core.FeaturesWarnings {
		p.out.Send(leader.ID, &wire.Envelope{Body: &wire.Envelope_Warnings{Warnings: report}})
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant { return core.Earlier(p.own.Next(), p.board.Next()) }
