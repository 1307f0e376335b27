package node

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/events"
	"hb/core/wire"
)

// clients is what local clients have asked for.
type clients struct {
	open    map[uint64]bool   // all requests without a last reply; true: it is in waiting
	users   map[uint64]string // who asks, of those of whom it is known
	waiting []waiter          // in order of asking
	resumed []Asked           // requests whose wait is over, to be handled in this step
	ended   bool              // some of waiting have had their last reply, or no client any more
	due     core.Instant      // when one of waiting must be served at the latest
	events  *events.Journal
	taking  []*meshPart // in meshes of anybody
	tickets uint64      // of probes, meshes, questions, surveys and recalls
	recalls map[uint64]func(Recalled)
}

// asked answers a local request, now or later.
func (n *Node) asked(ev Asked) {
	n.clients.open[ev.ID] = false
	if ev.User != "" {
		n.clients.users[ev.ID] = ev.User
	}
	if n.dependsOnLevel(ev.Body) && n.levelPending() {
		n.wait(&awaitingLevel{pending{ev.ID}, ev, n.now.Add(n.timeout(proposeLimit))})
		return
	}
	n.handle(ev)
}

// handle carries out a request that is open.
func (n *Node) handle(ev Asked) {
	switch q := ev.Body.(type) {
	case GetMembers:
		n.askMembers(ev.ID, q)
	case GetStatus:
		n.reply(ev.ID, n.statusView(), true)
	case GetFigures:
		n.reply(ev.ID, n.figuresView(), true)
	case GetLoad:
		n.reply(ev.ID, n.loadView(), true)
	case GetLeader:
		n.askLeader(ev.ID, q)
	case SubmitTask:
		n.submit(ev.ID, q)
	case GetTask:
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.reply(ev.ID, t, true) })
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
		n.withTask(ev.ID, q.Task, func(t *wire.Task) { n.wait(newFollower(ev.ID, q, t)) })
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
		n.wait(&logReader{pending: pending{ev.ID}, next: q.From, follow: q.Follow, paced: q.Paced})
	case FollowEvents:
		n.followEvents(ev.ID, q)
	case Await:
		n.wait(&awaiting{pending: pending{ev.ID}, conditions: q.Conditions})
	case Probe:
		n.probe(ev.ID, q)
	case ProbeMesh:
		n.probeMesh(ev.ID, q)
	case TransferLeader:
		n.transfer(ev.ID, q.To)
	case ResumeCluster:
		n.resumeCluster(ev.ID, q)
	case DrainNode:
		n.drain(ev.ID, q)
	case SetTags:
		n.setTags(ev.ID, q)
	case GetBlobs:
		n.readFor(ev.ID, func() { n.reply(ev.ID, BlobsView{n.ledger.Blobs()}, true) })
	case GetRetention:
		n.reply(ev.ID, n.retentionView(q), true)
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
		n.reply(ev.ID, LocksView{Locks: n.ledger.Locks()}, true)
	case Forget:
		n.forget(ev.ID, q)
	case GetKeys:
		n.askKeys(ev.ID)
	case RotateKeys:
		n.askRotation(ev.ID)
	case GetSnapshot:
		n.askSnapshot(ev.ID, q)
	case Enroll:
		n.enroll(ev.ID, q)
	case Readmit:
		n.readmit(ev.ID, q)
	case Certified:
		n.certified(q.Until)
		n.reply(ev.ID, nil, true)
	case Forgotten:
		n.reply(ev.ID, nil, true)
		n.forgotten(q.Why.Message, q.Why.Hint)
	case Moved:
		n.moved(ev.ID, q.Addr)
	case TryEnroll:
		n.tryEnroll(ev.ID, q)
	case GetTokens:
		n.askTokens(ev.ID)
	case ChangeToken:
		n.changeToken(ev.ID, q)
	default:
		panic(fmt.Sprintf("node: no answer to %T", ev.Body))
	}
}

// asks reports whether a client still wants an answer.
func (n *Node) asks(id uint64) bool {
	_, open := n.clients.open[id]
	return open
}

// reply answers a client that still waits.
func (n *Node) reply(id uint64, body any, last bool) {
	waits, open := n.clients.open[id]
	if !open {
		return
	}
	if last {
		delete(n.clients.open, id)
		delete(n.clients.users, id)
		n.clients.ended = n.clients.ended || waits
	}
	n.put(Reply{ID: id, Body: body, Last: last})
}

// answerFault tells whether a proposal failed, as the fault a client gets.
func answerFault(a answer) *core.Fault {
	if a.fault != nil {
		return a.fault
	}
	return a.verdict.Fault()
}

// noQuorum is the answer to a read that no quorum confirmed.
func (n *Node) noQuorum() *core.Fault {
	if !n.self.joined {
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
		n.reply(id, core.Faultf(core.CodeBadInput, "the note has %d bytes: at most %d are allowed", len(text), noteMost), true)
		return
	}
	c := &wire.Command{Body: &wire.Command_Note{Note: &wire.Note{Text: text}}}
	n.proposeFor(id, c, func(a answer) { n.reply(id, Appended{Index: a.fence.Index()}, true) })
}

// noteMost is the longest note in bytes.
const noteMost = 64 << 10

// askMembers answers who is there.
func (n *Node) askMembers(id uint64, q GetMembers) {
	answer := func() {
		if len(q.Of) == 0 {
			q.Of = n.called(q.Called)
		}
		n.reply(id, n.membersView(q.Of), true)
	}
	if !q.Agreed {
		answer()
		return
	}
	n.readIndex(true, func(res readResult) {
		if !res.ok {
			n.reply(id, n.noQuorum().WithHint("hb members --agreed --stale shows what this node knows"), true)
			return
		}
		answer()
	})
}

// askLeader answers who leads.
func (n *Node) askLeader(id uint64, q GetLeader) {
	if q.Stale {
		n.reply(id, n.leaderView(), true)
		return
	}
	n.readIndex(false, func(res readResult) {
		if !res.ok {
			n.reply(id, n.noQuorum(), true)
			return
		}
		n.reply(id, n.confirmedLeader(res), true)
	})
}
