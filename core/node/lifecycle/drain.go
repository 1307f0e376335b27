package lifecycle

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// Drain asks that a member get no new tasks or, without On, that it get them again. The
// answer is nil once this node has applied the change.
//
// With On and Wait, the answer also waits until no task runs on the member, and it leads
// only if no other voter can. Tasks that still run after KillAfter are ended, unless
// KillAfter is negative.
type Drain struct {
	request
	Node      core.NodeID
	On, Wait  bool
	KillAfter time.Duration
	// Caller is the attempt from which the request comes, or 0. The drain does not wait for it.
	Caller core.Fence
}

// evictRetry is the pause before an eviction that no leader has taken is proposed again.
const evictRetry = 500 * time.Millisecond

// A drainWaiter is a Drain whose command is committed.
type drainWaiter struct {
	requests.Pending
	part    *Part
	index   uint64 // of the command in the log, or 0 if none was needed
	request Drain
	evictAt core.Instant // when to end the remaining tasks, or Never
	evicted bool         // that has been proposed
}

// drain proposes the change that q asks for. A repeated drain proposes nothing, because that would
// cancel an eviction. A quorum must then confirm that the eviction has not ended meanwhile.
func (p *Part) drain(id uint64, q Drain) {
	repeats := func() bool { return q.On && p.view.Ledger().Directory().Find(q.Node).GetEvict() }
	propose := func() {
		p.commit.ProposeFor(id, drainCommand(q.Node, q.On, false), func(r commit.Result) { p.awaitDrain(id, r.Fence.Index(), q) })
	}
	if !repeats() {
		propose()
		return
	}
	p.commit.ReadFor(id, func() {
		if repeats() {
			p.awaitDrain(id, 0, q)
		} else {
			propose()
		}
	})
}

// awaitDrain makes the client wait for the entry at index, and for the member's tasks if
// q asks for that.
func (p *Part) awaitDrain(id, index uint64, q Drain) {
	d := &drainWaiter{Pending: requests.Pending{ID: id}, part: p, index: index, request: q, evictAt: core.Never}
	if q.On && q.Wait && q.KillAfter >= 0 {
		d.evictAt = p.view.Now().Add(q.KillAfter)
	}
	p.clients.Wait(d)
}

func drainCommand(id core.NodeID, on, evict bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: uint64(id), On: on, Evict: evict}}}
}

// Serve answers once the drain is complete or has been undone, and proposes the eviction
// when it is due.
func (d *drainWaiter) Serve() core.Instant {
	p := d.part
	m, ok := p.view.Ledger().Directory().Member(d.request.Node)
	switch {
	case p.view.Ledger().Applied() < d.index:
		return core.Never
	case !d.request.On || !d.request.Wait:
		p.clients.Reply(d.ID, nil)
	case !ok || !m.Drained:
		p.clients.Reply(d.ID, core.Faultf(core.CodeNo, "%s is no longer drained: hb resume has ended the drain", p.view.Name(d.request.Node)))
	case d.isEmpty() && !p.view.Ledger().HasSuspended(d.request.Node):
		p.clients.Reply(d.ID, nil)
	// A machine that is down may still run attempts, which must not continue after a complete drain.
	case p.view.Now() >= d.evictAt, d.isEmpty() && !d.evicted:
		d.evictAt, d.evicted = core.Never, true
		p.commit.Propose(p.commit.WithUser(d.ID, drainCommand(d.request.Node, true, true)), func(r commit.Result) {
			if r.Unanswered != nil || r.Err() != nil && r.Err().Code == core.CodeBusy {
				d.evictAt = p.view.Now().Add(evictRetry)
			}
		})
	}
	return d.evictAt
}

// isEmpty reports whether the member runs no task to wait for, and either does not lead or has no
// successor.
func (d *drainWaiter) isEmpty() bool {
	p, id := d.part, d.request.Node
	return !slices.ContainsFunc(p.view.Ledger().OpenOn(id), d.waitsFor) && (p.view.Leader().ID != id || p.Successor(id) == 0)
}

// waitsFor reports whether the drain waits for an open task. A drain from within a task waits for no
// task that is itself waiting for a drain, so two of them cannot block each other.
func (d *drainWaiter) waitsFor(t *wire.Task) bool {
	fence := core.Fence(ledger.OpenAttempt(t).Fence)
	m, _ := d.part.view.Ledger().Directory().Member(d.request.Node)
	if !ledger.DelaysDrain(t, m) {
		return false
	}
	if d.request.Caller == 0 {
		return true
	}
	for other := range requests.Waiting[*drainWaiter](d.part.clients) {
		if other.request.Caller == fence && other.request.Node == d.request.Node {
			return false
		}
	}
	return fence != d.request.Caller
}
