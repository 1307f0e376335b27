package node

import (
	"fmt"

	"hb/core"
	"hb/core/node/admission"
	"hb/core/node/commit"
	"hb/core/node/keys"
	"hb/core/node/lifecycle"
	"hb/core/node/locks"
	"hb/core/node/probe"
	"hb/core/node/replicas"
	"hb/core/node/requests"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/node/work"
	"hb/core/node/workers"
)

// A Request is something that a local client asks.
type Request = requests.Request

// A Condition is one thing that a status.Await waits for.
type Condition = status.Condition

// asked answers a local request, now or later.
func (n *Node) asked(ev Asked) {
	n.clients.Open(ev.ID, ev.User)
	if n.awaitsLevel(ev.Body) {
		n.clients.Wait(&awaitingLevel{Pending: requests.Pending{ID: ev.ID}, n: n, request: ev, limit: n.view.Deadline(commit.ProposeLimit)})
		return
	}
	n.handle(ev)
}

// handle carries out a request that is open.
func (n *Node) handle(ev Asked) {
	switch q := ev.Body.(type) {
	case status.Request:
		n.status.Handle(ev.ID, q)
	case lifecycle.Request:
		n.lifecycle.Handle(ev.ID, q)
	case tasks.Request:
		n.tasks.Handle(ev.ID, q)
	case work.Request:
		n.work.Handle(ev.ID, q)
	case workers.Request:
		n.workers.Handle(ev.ID, q)
	case locks.Request:
		n.locks.Handle(ev.ID, q)
	case values.Request:
		n.values.Handle(ev.ID, q)
	case replicas.Request:
		n.replicas.Handle(ev.ID, q)
	case probe.Request:
		n.probe.Handle(ev.ID, q)
	case admission.Request:
		n.admission.Handle(ev.ID, q)
	case keys.Request:
		n.keys.Handle(ev.ID, q)
	case CheckCaller:
		n.commit.Check(ev.ID, func() bool { return q.allowed(n) }, core.Faultf(core.CodeDenied, "the log has no member %v with this key", q.Peer))
	case AppendNote:
		n.appendNote(ev.ID, q.Text)
	case SetTags:
		n.setTags(ev.ID, q)
	case SetVoters:
		n.setVoters(ev.ID, q)
	case SetVote:
		n.setVote(ev.ID, q)
	case Forget:
		n.forget(ev.ID, q)
	case GetSnapshot:
		n.askSnapshot(ev.ID, q)
	case Forgotten:
		n.clients.Reply(ev.ID, nil)
		n.stop(q.Why)
	case GetFound:
		n.clients.Reply(ev.ID, n.discovery.Found())
	case Moved:
		n.moved(ev.ID, q)
	default:
		panic(fmt.Sprintf("node: no answer to %T", ev.Body))
	}
}
