package tasks

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/wire"
)

// This file has the reads that work without a quorum.

// readUnlessStale calls then after a linearizable read or, with stale, at once.
func (p *Part) readUnlessStale(client uint64, stale bool, then func()) {
	if stale {
		then()
		return
	}
	p.commit.ReadFor(client, then)
}

// readOrFindEnded is like readTask. But if there is no quorum, it accepts this node's record of a task that
// has ended, because a task ends only once. It tries the quorum first, because the task may have been deleted.
func (p *Part) readOrFindEnded(client uint64, task core.TaskID, then func(*wire.Task)) {
	ifEnded := func(t *wire.Task) {
		if t == nil || !ended(t) {
			p.clients.Reply(client, p.commit.NoQuorum())
			return
		}
		then(t)
	}
	p.commit.Read(func(r commit.ReadIndex) {
		if !p.clients.IsOpen(client) {
			return
		}
		if r.OK {
			p.findTask(client, task, then)
			return
		}
		if t, known := p.view.Ledger().Task(task); known || !p.view.Ledger().HasArchived() {
			ifEnded(t)
			return
		}
		p.recall(client, []core.TaskID{task}, func(ev Recalled) { ifEnded(ev.Tasks[0]) })
	})
}

// readForOutput calls then with the record of the task whose output a client asks for. A client that does
// not follow the task is not made to wait for a silent machine.
func (p *Part) readForOutput(client uint64, q FollowOutput, then func(*wire.Task)) {
	if q.Stale {
		p.findTask(client, q.Task, then)
		return
	}
	p.readOrFindEnded(client, q.Task, func(t *wire.Task) {
		if q.Follow || !(ledger.Outages{Of: p.view.Ledger()}).KeepsGrant(t) {
			then(t)
			return
		}
		machine := p.view.Name(core.NodeID(ledger.OpenAttempt(t).Node))
		fault := core.Faultf(core.CodeTaskLost, "the output of task %s is on %s, which is down", ledger.Name(t), machine)
		p.clients.Reply(client, fault.WithHint("wait for it: hb logs -f %s", ledger.Name(t)))
	})
}
