package lifecycle

import (
	"time"

	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/clocks"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// draining is one client that waits until the log has its wish and, if it
// wants, nothing runs on a member any more.
type draining struct {
	requests.Pending
	n     *Part
	index uint64 // of the wish in the log
	ask   Drain
	evict core.Instant // when what still runs there is ended; Never: not at all
}

// drain keeps new work from a member, or lets it come again.
func (n *Part) drain(id uint64, q Drain) {
	if m, ok := n.view.Ledger().Member(q.Node); ok && q.On && m.Evict {
		n.drained(id, 0, q) // to ask again takes nothing back
		return
	}
	n.commit.ProposeFor(id, drainCommand(q.Node, q.On, false), func(a commit.Result) { n.drained(id, a.Fence.Index(), q) })
}

// drained goes on once the wish is in the log.
func (n *Part) drained(id, index uint64, q Drain) {
	d := &draining{Pending: requests.Pending{ID: id}, n: n, index: index, ask: q, evict: core.Never}
	if q.On && q.Wait && q.KillAfter >= 0 {
		d.evict = n.view.Now().Add(q.KillAfter)
	}
	n.clients.Wait(d)
}

func drainCommand(id core.NodeID, on, evict bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: uint64(id), On: on, Evict: evict}}}
}

// Serve answers when the member is empty and leads no more, and has what still runs
// there ended when its time is over.
func (d *draining) Serve() core.Instant {
	n := d.n
	m, ok := n.view.Ledger().Member(d.ask.Node)
	switch {
	case n.view.Ledger().Applied() < d.index:
		return core.Never
	case !d.ask.On || !d.ask.Wait:
		n.clients.Reply(d.ID, nil)
	case !ok || !m.Drained:
		n.clients.Reply(d.ID, core.Faultf(core.CodeNo, "%s is no longer drained: hb resume has ended the drain", n.view.Name(d.ask.Node)))
	case n.empty(d.ask.Node):
		n.clients.Reply(d.ID, nil)
	case n.view.Now() >= d.evict:
		d.evict = core.Never
		n.commit.Propose(n.commit.WithUser(d.ID, drainCommand(d.ask.Node, true, true)), func(commit.Result) {})
	}
	return d.evict
}

// empty says that nothing runs on a member, and it leads only if nobody else may.
func (n *Part) empty(id core.NodeID) bool {
	return len(n.view.Ledger().OpenOn(id)) == 0 && (n.view.Leader().ID != id || n.Successor(id) == 0)
}

// stepAsideEvery is how often a leader that is drained or stops asks another to lead.
const stepAsideEvery = time.Second

// mustStepAside reports whether this node leads and should not.
func (n *Part) mustStepAside() bool {
	m, _ := n.view.Ledger().Member(n.view.ID())
	return n.view.Leading() && (n.stopping || m.GetDrained() || n.clockWrong())
}

// StepAside has a leader that is drained, or whose clock is wrong, hand over to a successor,
// and one that stops to any voter, if all are drained.
func (n *Part) StepAside() {
	if !n.mustStepAside() || n.view.Now() < n.stepping {
		return
	}
	n.stepping = n.view.Now().Add(stepAsideEvery)
	if to := n.Successor(n.view.ID()); to != 0 || n.stopping {
		n.host.HandOver(to)
	}
}

// nextStepAside is when stepAside has something to do.
func (n *Part) nextStepAside() core.Instant {
	if n.mustStepAside() {
		return n.stepping
	}
	return core.Never
}

// Successor is the voter that has applied the most, of those that answer, are not drained
// and have no wrong clock.
func (n *Part) Successor(but core.NodeID) core.RaftID {
	var best core.RaftID
	var most uint64
	for _, raft := range n.view.Log().Voters() {
		id, ok := n.view.NodeOf(raft)
		if !ok || id == but || !n.clockMayLead(id) {
			continue
		}
		if m, ok := n.view.Ledger().Member(id); ok && m.State == ledger.Up && !m.Drained && n.view.Responsive(raft) {
			if applied := n.view.Peer(id).Applied; best == 0 || applied > most {
				best, most = raft, applied
			}
		}
	}
	return best
}

// Drain is answered by an empty Last: with On once the log keeps new
// work from the member and, with Wait, nothing runs there any more and
// another leads; else once it is let in again. What still runs after
// KillAfter is ended; below zero: never.
type Drain struct {
	request
	Node      core.NodeID
	On, Wait  bool
	KillAfter time.Duration
}

// clockWrong reports whether most voters disagree with this node's clock.
func (n *Part) clockWrong() bool { return n.view.Clock().Verdict == clocks.Wrong }

// clockMayLead reports whether this node may hand over to a voter, as far as clocks go.
func (n *Part) clockMayLead(id core.NodeID) bool {
	switch j := n.view.Clock(); j.Verdict {
	case clocks.Wrong:
		return slices.Contains(j.Heirs, id)
	case clocks.Agrees:
		return !slices.ContainsFunc(j.Skews, func(s clocks.Skew) bool { return s.Node == id })
	}
	return true
}
