package commit

import (
	"hb/core"
	"hb/core/wire"
	"slices"
	"time"
)

// When voters are put back to earlier copies, they may commit other entries than this node has,
// in any term. So each answer to a read also shows whether the leader, which a quorum has just
// confirmed, has this node's history.

// verifyPause is the least time between two questions of Verify.
const verifyPause = 5 * time.Second

// A verification is a read that only compares histories.
type verification struct {
	ticket, commit uint64 // of the last question
	next           core.Instant
	needed         bool // this node may have taken entries of another history
}

// DigestAt returns the digest of this node's history at an index, or nil if it is not known.
func (p *Pipeline) DigestAt(index uint64) *wire.Digest {
	sum, known := p.view.Ledger().Digest(index)
	if !known {
		return nil
	}
	return &wire.Digest{Index: index, Sum: sum}
}

// Differs reports whether a member's digest proves that its history is not this node's.
func (p *Pipeline) Differs(theirs *wire.Digest) bool {
	ours, known := p.view.Ledger().Digest(theirs.GetIndex())
	return known && theirs.GetSum() != 0 && ours != theirs.Sum
}

// Continues reports whether a page may continue this node's history. If it does not, the
// leader decides which of the two is the cluster's.
func (p *Pipeline) Continues(page *wire.Page) bool {
	if p.Differs(page.Digest) {
		p.verification.needed = true
		p.Verify(p.view.Leader().ID)
		return false
	}
	if page.First > 0 && p.DigestAt(page.First-1) != nil {
		p.verification.needed = page.Digest == nil
	}
	return true
}

// LeaderChanged has a voter verify its history, since Raft compares only terms.
func (p *Pipeline) LeaderChanged() { p.verification.needed = true }

// HeardLeader takes a member's own word that it leads, and verifies if there is a doubt. A node
// that is ahead of its leader would otherwise never fetch an entry, and notice nothing.
func (p *Pipeline) HeardLeader(leader core.NodeID, term, commit uint64) {
	if log := p.view.Log(); p.verification.needed || term < log.Term() || commit < log.Commit() || commit == log.Commit() && term > log.Term() {
		p.Verify(leader)
	}
}

// Verify compares this node's history with that of a member, if a quorum confirms it as leader.
func (p *Pipeline) Verify(leader core.NodeID) {
	if v := &p.verification; leader != 0 && leader != p.view.ID() && p.view.Now() >= v.next {
		v.ticket, v.commit, v.next = p.clients.Ticket(), p.view.Log().Commit(), p.view.Deadline(verifyPause)
		p.askReadIndex(leader, v.ticket)
	}
}

// checkHistory reports whether the answer to a read may be used, and stops the node if it
// shows another history. A leader has committed all that anybody had before asking it.
func (p *Pipeline) checkHistory(m *wire.ReadIndexed) bool {
	commit := p.reads.commit
	switch {
	case m.Index == 0:
		return false
	case m.Id == p.verification.ticket:
		commit = p.verification.commit
	case !p.reads.inRound(m.Id):
		return false
	}
	term, known := p.view.Log().TermAt(m.Applied) // terms are kept for longer than digests
	if m.Index < commit || p.Differs(m.Digest) || known && m.AppliedTerm != 0 && m.AppliedTerm != term {
		p.host.Diverged(core.NodeID(m.Leader), min(m.Index+1, p.view.Log().Commit()))
		return false
	}
	p.verification.needed = p.verification.needed && m.Digest == nil && m.Sum != 0
	return true
}

// finishRead completes a confirmed read, unless it would be served from another history.
func (p *Pipeline) finishRead(q *read) {
	switch sum, known := p.view.Ledger().Digest(q.result.Index); {
	case !q.apply || q.result.sum == 0 || known && sum == q.result.sum:
		q.done(q.result)
	case known:
		p.host.Diverged(q.result.Leader, q.result.Index)
	default: // a snapshot or many entries have taken this node too far to compare
		p.reads.waiting = slices.Insert(p.reads.waiting, 0, q)
	}
}
