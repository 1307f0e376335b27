package node

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// draining is one client that waits until the log has its wish and, if it
// wants, nothing runs on a member any more.
type draining struct {
	requests.Pending
	n     *Node
	index uint64 // of the wish in the log
	ask   DrainNode
	evict core.Instant // when what still runs there is ended; Never: not at all
}

// drain keeps new work from a member, or lets it come again.
func (n *Node) drain(id uint64, q DrainNode) {
	if m, ok := n.ledger.Member(q.Node); ok && q.On && m.Evict {
		n.drained(id, 0, q) // to ask again takes nothing back
		return
	}
	n.commit.ProposeFor(id, drainCommand(q.Node, q.On, false), func(a commit.Result) { n.drained(id, a.Fence.Index(), q) })
}

// drained goes on once the wish is in the log.
func (n *Node) drained(id, index uint64, q DrainNode) {
	d := &draining{Pending: requests.Pending{ID: id}, n: n, index: index, ask: q, evict: core.Never}
	if q.On && q.Wait && q.KillAfter >= 0 {
		d.evict = n.now.Add(q.KillAfter)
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
	m, ok := n.ledger.Member(d.ask.Node)
	switch {
	case n.ledger.Applied() < d.index:
		return core.Never
	case !d.ask.On || !d.ask.Wait:
		n.clients.Reply(d.ID, nil)
	case !ok || !m.Drained:
		n.clients.Reply(d.ID, core.Faultf(core.CodeNo, "%s is no longer drained: hb resume has ended the drain", n.view.Name(d.ask.Node)))
	case n.empty(d.ask.Node):
		n.clients.Reply(d.ID, nil)
	case n.now >= d.evict:
		d.evict = core.Never
		n.commit.Propose(n.commit.WithUser(d.ID, drainCommand(d.ask.Node, true, true)), func(commit.Result) {})
	}
	return d.evict
}

// empty says that nothing runs on a member, and it leads only if nobody else may.
func (n *Node) empty(id core.NodeID) bool {
	return len(n.ledger.OpenOn(id)) == 0 && (n.leader().ID != id || n.successor(id) == 0)
}

// stepAsideEvery is how often a leader that is drained or stops asks another to lead.
const stepAsideEvery = time.Second

// mustStepAside reports whether this node leads and should not.
func (n *Node) mustStepAside() bool {
	m, _ := n.ledger.Member(n.self.ID)
	return n.leading && (n.life.stopping || m.GetDrained() || n.clockWrong())
}

// stepAside has a leader that is drained, or whose clock is wrong, hand over to a successor,
// and one that stops to any voter, if all are drained.
func (n *Node) stepAside() {
	if !n.mustStepAside() || n.now < n.stepping {
		return
	}
	n.stepping = n.now.Add(stepAsideEvery)
	if to := n.successor(n.self.ID); to != 0 || n.life.stopping {
		n.handOver(to)
	}
}

// nextStepAside is when stepAside has something to do.
func (n *Node) nextStepAside() core.Instant {
	if n.mustStepAside() {
		return n.stepping
	}
	return core.Never
}

// successor is the voter that has applied the most, of those that answer, are not drained
// and have no wrong clock.
func (n *Node) successor(but core.NodeID) core.RaftID {
	var best core.RaftID
	var most uint64
	for _, raft := range n.replog.Voters() {
		id, ok := n.nodeOf(raft)
		if !ok || id == but || !n.clockMayLead(id) {
			continue
		}
		if m, ok := n.ledger.Member(id); ok && m.State == ledger.Up && !m.Drained && n.view.Responsive(raft) {
			if applied := n.peers[id].Applied; best == 0 || applied > most {
				best, most = raft, applied
			}
		}
	}
	return best
}
