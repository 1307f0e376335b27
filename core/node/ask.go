package node

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/node/admission"
	"hb/core/node/commit"
	"hb/core/node/keys"
	"hb/core/node/locks"
	"hb/core/node/probe"
	"hb/core/node/requests"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/node/work"
	"hb/core/wire"
)

// asked answers a local request, now or later.
func (n *Node) asked(ev Asked) {
	n.clients.Open(ev.ID, ev.User)
	if n.dependsOnLevel(ev.Body) && n.levelPending() {
		n.clients.Wait(&awaitingLevel{Pending: requests.Pending{ID: ev.ID}, n: n, request: ev, limit: n.view.Deadline(commit.ProposeLimit)})
		return
	}
	n.handle(ev)
}

// handle carries out a request that is open.
func (n *Node) handle(ev Asked) {
	switch q := ev.Body.(type) {
	case tasks.Request:
		n.tasks.Handle(ev.ID, q)
	case work.Request:
		n.work.Handle(ev.ID, q)
	case locks.Request:
		n.locks.Handle(ev.ID, q)
	case values.Request:
		n.values.Handle(ev.ID, q)
	case probe.Request:
		n.probe.Handle(ev.ID, q)
	case admission.Request:
		n.admission.Handle(ev.ID, q)
	case keys.Request:
		n.keys.Handle(ev.ID, q)
	case GetMembers:
		n.askMembers(ev.ID, q)
	case GetStatus:
		n.clients.Reply(ev.ID, n.statusView())
	case GetFigures:
		n.clients.Reply(ev.ID, n.figuresView())
	case GetLeader:
		n.askLeader(ev.ID, q)
	case AppendNote:
		n.appendNote(ev.ID, q.Text)
	case FollowLog:
		n.clients.Wait(&logReader{Pending: requests.Pending{ID: ev.ID}, n: n, next: q.From, follow: q.Follow, paced: q.Paced})
	case FollowEvents:
		n.followEvents(ev.ID, q)
	case Await:
		n.clients.Wait(&awaiting{Pending: requests.Pending{ID: ev.ID}, n: n, conditions: q.Conditions})
	case TransferLeader:
		n.transfer(ev.ID, q.To)
	case ResumeCluster:
		n.resumeCluster(ev.ID, q)
	case DrainNode:
		n.drain(ev.ID, q)
	case SetTags:
		n.setTags(ev.ID, q)
	case Leave:
		n.leave(ev.ID)
	case GetVoters:
		n.askVoters(ev.ID)
	case SetVoters:
		n.setVoters(ev.ID, q)
	case SetVote:
		n.setVote(ev.ID, q)
	case GetPositions:
		n.askPositions(ev.ID)
	case Forget:
		n.forget(ev.ID, q)
	case GetSnapshot:
		n.askSnapshot(ev.ID, q)
	case Forgotten:
		n.clients.Reply(ev.ID, nil)
		n.forgotten(q.Why.Message, q.Why.Hint)
	case Moved:
		n.moved(ev.ID, q.Addr)
	default:
		panic(fmt.Sprintf("node: no answer to %T", ev.Body))
	}
}

// noQuorum is the answer to a read that no quorum confirmed.
func (n *Node) noQuorum() *core.Fault {
	if !n.self.Joined {
		return core.Faultf(core.CodeNoQuorum, "this node is not in a cluster yet")
	}
	if why, hint := n.plight(); why != "" {
		return core.Faultf(core.CodeNoQuorum, "no leader: %s", why).WithHint("%s", hint)
	}
	fault := core.Faultf(core.CodeNoQuorum, "there is no leader, or no quorum confirms it")
	if i := slices.IndexFunc(n.ownLinks(), func(l *wire.BrokenLink) bool { return l.Via == 0 && !l.UdpOnly }); i >= 0 {
		fault.Message += ": " + n.ledger.LinkText(n.ownLinks()[i])
		return fault.WithHint("hb probe --mesh shows which members reach each other")
	}
	return fault
}

// appendNote puts a user's note in the log.
func (n *Node) appendNote(id uint64, text []byte) {
	if len(text) > noteMost {
		n.clients.Reply(id, core.Faultf(core.CodeBadInput, "the note has %d bytes: at most %d are allowed", len(text), noteMost))
		return
	}
	c := &wire.Command{Body: &wire.Command_Note{Note: &wire.Note{Text: text}}}
	n.commit.ProposeFor(id, c, func(a commit.Result) { n.clients.Reply(id, Appended{Index: a.Fence.Index()}) })
}

// noteMost is the longest note in bytes.
const noteMost = 64 << 10

// askMembers answers who is there.
func (n *Node) askMembers(id uint64, q GetMembers) {
	answer := func() {
		if len(q.Of) == 0 {
			q.Of = n.view.Lookup(q.Called)
		}
		n.clients.Reply(id, n.membersView(q.Of))
	}
	if !q.Agreed {
		answer()
		return
	}
	n.commit.Read(func(res commit.ReadIndex) {
		if !res.OK {
			n.clients.Reply(id, n.noQuorum().WithHint("hb members --agreed --stale shows what this node knows"))
			return
		}
		answer()
	})
}

// askLeader answers who leads.
func (n *Node) askLeader(id uint64, q GetLeader) {
	if q.Stale {
		n.clients.Reply(id, n.view.LastLeaderView())
		return
	}
	n.commit.Confirm(func(res commit.ReadIndex) {
		if !res.OK {
			n.clients.Reply(id, n.noQuorum())
			return
		}
		v := n.view.DescribeLeader(res.Leader, res.Term)
		v.Confirmed = true
		n.clients.Reply(id, v)
	})
}
