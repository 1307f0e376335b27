package dispatch

import (
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file lets a machine that returns after an outage continue its suspended attempts (see
// ledger.State.Suspended). Their tasks stay in the queue, so any other machine may take them first.

// returnWait is how long a machine that has returned gets no new work, at most.
const returnWait = 5 * time.Second

// returns is what the dispatcher knows of suspended attempts.
type returns struct {
	// suspended has an entry for each machine with such attempts. The ledger may have voided some.
	suspended map[core.NodeID]map[core.Fence]*suspension
	byTask    map[core.TaskID]*suspension
	waits     []returnWaiter
}

// A suspension is a suspended attempt.
type suspension struct {
	task     core.TaskID
	node     core.NodeID
	fence    core.Fence
	proposed core.Instant // until when its ResumeAttempt is on the way
}

// A returnWaiter is a host that gets no new work for now.
type returnWaiter struct {
	host  *host
	until core.Instant
}

func newReturns() returns {
	return returns{suspended: map[core.NodeID]map[core.Fence]*suspension{}, byTask: map[core.TaskID]*suspension{}}
}

// next returns when the first wait ends.
func (r *returns) next() core.Instant {
	if len(r.waits) == 0 {
		return core.Never
	}
	return r.waits[0].until
}

func (r *returns) remove(s *suspension) {
	delete(r.byTask, s.task)
	delete(r.suspended[s.node], s.fence)
	if len(r.suspended[s.node]) == 0 {
		delete(r.suspended, s.node)
	}
}

// trackSuspended brings the suspensions up to date with the record of a task.
func (m *Machine) trackSuspended(t *wire.Task) {
	r, a := &m.returns, m.opt.Ledger().Suspended(t)
	old := r.byTask[core.TaskID(t.Id)]
	if old != nil && uint64(old.fence) == a.GetFence() {
		return
	}
	if old != nil {
		r.remove(old)
	}
	if a == nil {
		return
	}
	s := &suspension{task: core.TaskID(t.Id), node: core.NodeID(a.Node), fence: core.Fence(a.Fence)}
	if r.suspended[s.node] == nil {
		r.suspended[s.node] = map[core.Fence]*suspension{}
	}
	r.byTask[s.task], r.suspended[s.node][s.fence] = s, s
}

// awaitReport keeps new work from a host that is up and has suspended attempts. A new grant would
// end the attempt that still runs there, or take its slot.
func (m *Machine) awaitReport(now core.Instant, h *host) {
	if h.state != directory.Up || h.returning || len(m.returns.suspended[h.id]) == 0 {
		return
	}
	h.returning = true
	m.returns.waits = append(m.returns.waits, returnWaiter{h, now.Add(returnWait)})
}

// advanceReturns lets the hosts have work again whose attempts are settled, or whose time is up.
func (m *Machine) advanceReturns(now core.Instant) {
	if len(m.returns.waits) == 0 {
		return
	}
	// The workers of a pool often share an outage. The first that is back must not take the
	// tasks of the others a moment before they return.
	unsettled := map[*pool]bool{}
	for id := range m.returns.suspended { // in any order: it only fills a set
		h := m.byID[id]
		if h != nil && h.pool.name != "" && h.state != directory.Left {
			unsettled[h.pool] = true
		}
	}
	m.returns.waits = slices.DeleteFunc(m.returns.waits, func(w returnWaiter) bool {
		h := w.host
		h.returning = now < w.until && (len(m.returns.suspended[h.id]) > 0 || unsettled[h.pool])
		return !h.returning
	})
}

// resumeHeld proposes to continue the suspended attempts that a runner still has. It returns the
// fences of the report without those, which must not be killed.
func (m *Machine) resumeHeld(now core.Instant, h *host, ev Held) (others []core.Fence) {
	suspended := m.returns.suspended[h.id]
	if len(suspended) == 0 {
		return ev.Fences
	}
	kept := map[core.Fence]bool{}
	for _, f := range ev.Fences {
		s := suspended[f]
		if s != nil && !m.failedByRestart(s, ev) && m.resume(now, h, s) {
			kept[f] = true
		} else {
			others = append(others, f)
		}
	}
	if h.state != directory.Up || ev.Instance != h.instance {
		return others
	}
	for _, f := range ev.Ended {
		kept[f] = true
	}
	for _, f := range slices.Sorted(maps.Keys(suspended)) {
		finishing := m.opt.Finishing != nil && m.opt.Finishing(f)
		if !kept[f] && !finishing {
			m.returns.remove(suspended[f]) // nothing is left of it to wait for
		}
	}
	return others
}

// failedByRestart reports whether a suspended attempt has failed on a node that has restarted since
// the grant. Such a failure does not count, so the attempt must not continue for its hand-over.
func (m *Machine) failedByRestart(s *suspension, ev Held) bool {
	l := m.opt.Ledger()
	t, _ := l.Task(s.task)
	return core.Instance(l.Suspended(t).GetInstance()) != ev.Instance && slices.Contains(ev.Failed, s.fence)
}

// resume proposes that a suspended attempt continue. It reports false if the ledger rules that out.
func (m *Machine) resume(now core.Instant, h *host, s *suspension) bool {
	l := m.opt.Ledger()
	t, _ := l.Task(s.task)
	if l.Suspended(t).GetFence() != uint64(s.fence) {
		return false
	}
	if h.state != directory.Up || now < s.proposed || s.proposed != 0 && m.logLags() {
		return true
	}
	if l.CheckResume(t, uint64(s.fence)) != nil {
		return false
	}
	s.proposed = now.Add(Resend)
	resume := &wire.ResumeAttempt{Task: s.task[:], Fence: uint64(s.fence)}
	m.put(Propose{&wire.Command{Body: &wire.Command_ResumeAttempt{ResumeAttempt: resume}}})
	return true
}

// downAfterEnd returns until when a silent worker keeps a grant because of its token's --down-after,
// or 0. Nothing is gained by waiting for an attempt that has not started, that somebody wants ended,
// or whose lease is over.
func (m *Machine) downAfterEnd(now core.Instant, g *grant) core.Instant {
	h := m.byID[g.node]
	if h == nil || h.state != directory.Down || h.row.Reason == ledger.Shutdown {
		return 0
	}
	mayRun := g.started || g.once || g.given <= m.led // an earlier leader may have heard of its start
	if !mayRun || g.cancelled || h.row.Evict || g.spec.Leased() || g.spec.Exec {
		return 0
	}
	patience := m.opt.Ledger().Authority().DownAfter(h.id)
	if patience == 0 {
		return 0
	}
	down := max(0, time.Duration(m.opt.Wall()-h.row.SinceNanos))
	return now.Add(patience - authority.DefaultDownAfter - down)
}
