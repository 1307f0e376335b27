package grants

import (
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/wire"
)

// This file lets a machine that returns after an outage continue its suspended attempts (see
// ledger.State.Suspended). Their tasks stay in the queue, so any other machine may take them first.

// ReturnWait is how long a machine that has returned gets no new work, at most.
const ReturnWait = 5 * time.Second

// returns holds the suspended attempts, and the hosts that have come back to some.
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
	host  *fleet.Host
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

func (r *returns) add(s *suspension) {
	if r.suspended[s.node] == nil {
		r.suspended[s.node] = map[core.Fence]*suspension{}
	}
	r.suspended[s.node][s.fence] = s
	r.byTask[s.task] = s
}

func (r *returns) remove(s *suspension) {
	delete(r.byTask, s.task)
	delete(r.suspended[s.node], s.fence)
	if len(r.suspended[s.node]) == 0 {
		delete(r.suspended, s.node)
	}
}

// TrackSuspended brings the suspended attempts up to date with the record of a task.
func (tr *Tracker) TrackSuspended(t *wire.Task) {
	a := tr.opt.Ledger().Suspended(t)
	old := tr.returns.byTask[core.TaskID(t.Id)]
	if old != nil && uint64(old.fence) == a.GetFence() {
		return
	}
	if old != nil {
		tr.returns.remove(old)
	}
	if a != nil {
		tr.returns.add(&suspension{task: core.TaskID(t.Id), node: core.NodeID(a.Node), fence: core.Fence(a.Fence)})
	}
}

// AwaitReport keeps new work from a host that is up and has suspended attempts. A new grant would
// end the attempt that still runs there, or take its slot.
func (tr *Tracker) AwaitReport(now core.Instant, h *fleet.Host) {
	if !h.IsUp() || h.Returning || len(tr.returns.suspended[h.ID]) == 0 {
		return
	}
	h.Returning = true
	tr.returns.waits = append(tr.returns.waits, returnWaiter{h, now.Add(ReturnWait)})
}

// ReleaseReturned lets the hosts have work again whose attempts are settled, or whose time is up.
func (tr *Tracker) ReleaseReturned(now core.Instant) {
	if len(tr.returns.waits) == 0 {
		return
	}
	// The workers of a pool often share an outage. The first that is back must not take the
	// tasks of the others a moment before they return.
	unsettled := map[*fleet.Pool]bool{}
	for id := range tr.returns.suspended { // in any order: it only fills a set
		h := tr.fleet.Host(id)
		if h != nil && h.Pool.Name != "" && h.State != directory.Left {
			unsettled[h.Pool] = true
		}
	}
	tr.returns.waits = slices.DeleteFunc(tr.returns.waits, func(w returnWaiter) bool {
		h := w.host
		h.Returning = now < w.until && (len(tr.returns.suspended[h.ID]) > 0 || unsettled[h.Pool])
		return !h.Returning
	})
}

// resumeHeld proposes to continue the suspended attempts that a runner still has. It returns the
// fences of the report without those, which must not be killed.
func (tr *Tracker) resumeHeld(now core.Instant, h *fleet.Host, report Report) (others []core.Fence) {
	suspended := tr.returns.suspended[h.ID]
	if len(suspended) == 0 {
		return report.Fences
	}
	kept := map[core.Fence]bool{}
	for _, f := range report.Fences {
		s := suspended[f]
		if s != nil && !tr.failedByRestart(s, report) && tr.resume(now, h, s) {
			kept[f] = true
		} else {
			others = append(others, f)
		}
	}
	if !h.IsUp() || report.Instance != h.Instance {
		return others
	}
	for _, f := range report.Ended {
		kept[f] = true
	}
	for _, f := range slices.Sorted(maps.Keys(suspended)) {
		if !kept[f] && !tr.isFinishing(f) {
			tr.returns.remove(suspended[f]) // nothing is left of it to wait for
		}
	}
	return others
}

// failedByRestart reports whether a suspended attempt has failed on a node that has restarted since
// the grant. Such a failure does not count, so the attempt must not continue for its hand-over.
func (tr *Tracker) failedByRestart(s *suspension, report Report) bool {
	l := tr.opt.Ledger()
	t, _ := l.Task(s.task)
	return core.Instance(l.Suspended(t).GetInstance()) != report.Instance && slices.Contains(report.Failed, s.fence)
}

// resume proposes that a suspended attempt continue. It reports false if the ledger rules that out.
func (tr *Tracker) resume(now core.Instant, h *fleet.Host, s *suspension) bool {
	l := tr.opt.Ledger()
	t, _ := l.Task(s.task)
	if l.Suspended(t).GetFence() != uint64(s.fence) {
		return false
	}
	isProposed := now < s.proposed || s.proposed != 0 && tr.opt.LogLags()
	if !h.IsUp() || isProposed {
		return true
	}
	if l.CheckResume(t, uint64(s.fence)) != nil {
		return false
	}
	s.proposed = now.Add(Resend)
	resume := &wire.ResumeAttempt{Task: s.task[:], Fence: uint64(s.fence)}
	tr.opt.Emit(Propose{&wire.Command{Body: &wire.Command_ResumeAttempt{ResumeAttempt: resume}}})
	return true
}
