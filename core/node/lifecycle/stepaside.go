package lifecycle

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/links/clocks"
)

// stepAsideRetry is how often a leader that should not lead tries to hand over.
const stepAsideRetry = time.Second

// Led delays the first attempt of a new leader to step aside. The previous leader may be
// the only successor and about to stop, and must be able to commit its goodbye first.
func (p *Part) Led() {
	if !p.stopping {
		p.stepAsideDue = p.view.Now().Add(stepAsideRetry)
	}
}

// StepAside hands leadership to the Successor if this leader is drained or stopping, or its
// clock is wrong. Without a successor, only a stopping leader hands over, to any voter.
func (p *Part) StepAside() {
	if !p.mustStepAside() || p.view.Now() < p.stepAsideDue {
		return
	}
	p.stepAsideDue = p.view.Now().Add(stepAsideRetry)
	if to := p.Successor(p.view.ID()); to != 0 || p.stopping {
		p.host.HandOver(to)
	}
}

// mustStepAside reports whether this node leads and should not.
func (p *Part) mustStepAside() bool {
	m, _ := p.view.Ledger().Directory().Member(p.view.ID())
	return p.view.Leading() && (p.stopping || m.GetDrained() || p.view.Clock().Verdict == clocks.Wrong)
}

// nextStepAside returns when StepAside must be called.
func (p *Part) nextStepAside() core.Instant {
	if p.mustStepAside() {
		return p.stepAsideDue
	}
	return core.Never
}

// Successor returns the voter other than except that has applied the most of the log, or 0
// if none qualifies. It must be up, responsive and not drained, and its clock must not be wrong.
func (p *Part) Successor(except core.NodeID) core.RaftID {
	var best core.RaftID
	var bestApplied uint64
	for _, raft := range p.view.Log().Voters() {
		id, ok := p.view.NodeOf(raft)
		if !ok || id == except || !p.clockMayLead(id) {
			continue
		}
		if m, ok := p.view.Ledger().Directory().Member(id); ok && m.State == directory.Up && !m.Drained && p.view.Responsive(raft) {
			if applied := p.view.Peer(id).Applied; best == 0 || applied > bestApplied {
				best, bestApplied = raft, applied
			}
		}
	}
	return best
}

// clockMayLead reports whether a voter's clock is good enough for it to take over from this node.
func (p *Part) clockMayLead(id core.NodeID) bool {
	switch j := p.view.Clock(); j.Verdict {
	case clocks.Wrong:
		return slices.Contains(j.Heirs, id)
	case clocks.Agrees:
		return !slices.ContainsFunc(j.Skews, func(s clocks.Skew) bool { return s.Node == id })
	}
	return true
}
