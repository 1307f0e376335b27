package node

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/node/admission"
	"hb/core/node/commit"
	"hb/core/node/keys"
	"hb/core/node/probe"
	"hb/core/node/requests"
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
	case GetLoad:
		n.clients.Reply(ev.ID, n.loadView())
	case GetLeader:
		n.askLeader(ev.ID, q)
	case SubmitTask:
		n.submit(ev.ID, q)
	case GetTask:
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.clients.Reply(ev.ID, t) })
	case WaitTask:
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.waitTask(ev.ID, t) })
	case ListEnded:
		n.listEnded(ev.ID, q)
	case ListElements:
		n.listElements(ev.ID, q)
	case ListTasks:
		n.listTasks(ev.ID, q.Query)
	case AskRuns:
		n.askRuns(ev.ID, q)
	case ExplainTask:
		if !q.Task.IsZero() {
			n.explain(ev.ID, q)
			break
		}
		n.runnable(ev.ID, q.Spec, func(*wire.Spec) { n.notInVain(ev.ID, q.Spec, func() { n.explain(ev.ID, q) }) })
	case RetryTask:
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.retry(ev.ID, q, t) })
	case CancelTask:
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.cancel(ev.ID, t) })
	case FollowOutput:
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.clients.Wait(n.newFollower(ev.ID, q, t)) })
	default:
		n.askedOfNode(ev)
	}
}

// askedOfNode answers requests about this node and its log.
func (n *Node) askedOfNode(ev Asked) {
	switch q := ev.Body.(type) {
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
	case GetBlobs:
		n.commit.ReadFor(ev.ID, func() { n.clients.Reply(ev.ID, BlobsView{n.ledger.Blobs()}) })
	case GetRetention:
		n.clients.Reply(ev.ID, n.retentionView(q))
	case DeleteTask:
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.deleteTask(ev.ID, t) })
	case ListSchedules:
		n.listSchedules(ev.ID, q)
	case ChangeSchedule:
		n.changeSchedule(ev.ID, q)
	case Leave:
		n.leave(ev.ID)
	default:
		n.askedOfQuorum(ev)
	}
}

// askedOfQuorum answers requests about the voters and the members' logs.
func (n *Node) askedOfQuorum(ev Asked) {
	switch q := ev.Body.(type) {
	case GetVoters:
		n.askVoters(ev.ID)
	case SetVoters:
		n.setVoters(ev.ID, q)
	case SetVote:
		n.setVote(ev.ID, q)
	case GetPositions:
		n.askPositions(ev.ID)
	case HoldLock:
		n.holdLock(ev.ID, q)
	case RenewLock:
		n.renewLock(ev.ID, q)
	case MoveLock:
		n.moveLock(ev.ID, q)
	case EndLock:
		n.endLock(ev.ID, q)
	case GetValues:
		n.getValues(ev.ID, q)
	case SetValue:
		n.setValue(ev.ID, q)
	case WatchValues:
		n.watchValues(ev.ID, q)
	case ListLocks:
		n.clients.Reply(ev.ID, LocksView{Locks: n.ledger.Locks()})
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
