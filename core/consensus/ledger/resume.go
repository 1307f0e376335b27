package ledger

import (
	"slices"
	"strconv"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file lets a machine take its attempts back after an outage.
//
// When a machine goes down, its grants are closed and their tasks are queued again. Such an attempt
// is only suspended: as long as its task has not been granted again, it may continue, or its result
// may count. That is ruled out for good by the end of the task, an evicting drain, the departure of the
// machine, and a new epoch. An attempt under a key is never suspended, because another task may
// have had the key meanwhile.

// mayReturnTo reports whether the attempt of t that is being taken from the machine m is only suspended.
func (s *State) mayReturnTo(t *wire.Task, m *wire.Agreed) bool {
	wentDown := m.GetState() == directory.Down && m.Reason != reasonRecovered
	return s.features >= core.FeaturesResume && wentDown && !m.Evict &&
		t.Status == Assigned && t.Spec.Repeatable() && !inTurns(t)
}

// Suspended returns the attempt of a queued task that its machine may still take back, or nil.
func (s *State) Suspended(t *wire.Task) *wire.Attempt {
	if t.GetStatus() != Queued || len(t.Attempts) == 0 {
		return nil
	}
	a := t.Attempts[len(t.Attempts)-1]
	m, known := s.directory.Member(core.NodeID(a.Node))
	if !a.Resumable || !known || m.State == directory.Left {
		return nil
	}
	return a
}

// HasSuspended reports whether a machine has suspended attempts.
func (s *State) HasSuspended(id core.NodeID) bool {
	for e := range s.tasks.queued.each() {
		a := s.Suspended(e.task)
		if a != nil && core.NodeID(a.Node) == id {
			return true
		}
	}
	return false
}

// voidSuspended makes the suspended attempts that match ordinary closed ones.
func (s *State) voidSuspended(match func(*wire.Attempt) bool) {
	var voided []*entry
	for e := range s.tasks.queued.each() {
		a := s.Suspended(e.task)
		if a != nil && match(a) {
			voided = append(voided, e)
		}
	}
	for _, e := range voided {
		t := revise(e.task)
		last := len(t.Attempts) - 1
		t.Attempts[last] = closed(t.Attempts[last], Requeued, nil)
		s.tasks.set(e, t)
	}
}

// CheckResume returns why the attempt of t with this fence cannot continue now, or nil if it can.
func (s *State) CheckResume(t *wire.Task, fence uint64) *wire.Verdict {
	a := s.Suspended(t)
	if a == nil || a.Fence != fence {
		return refuse(core.CodeNo, "task %s: token %d is not that of a suspended attempt", Name(t), fence)
	}
	m := s.directory.Find(core.NodeID(a.Node))
	if m.State != directory.Up {
		return refuse(core.CodeBusy, "task %s: %s is not up", Name(t), m.Row.Name)
	}
	if t.N > 0 && t.Spec.Parallel > 0 && s.Running(core.TaskID(t.Parent)) >= MostAtOnce(t.Spec) {
		return refuse(core.CodeBusy, "%d elements of task %v run already", t.Spec.Parallel, core.TaskID(t.Parent))
	}
	if !s.sharesAreFree(a, m) {
		return refuse(core.CodeBusy, "task %s: %s no longer has room for what the attempt had", Name(t), m.Row.Name)
	}
	return nil
}

// sharesAreFree reports whether a machine still has all that an attempt took, and has granted none
// of it to another.
func (s *State) sharesAreFree(a *wire.Attempt, m *wire.Agreed) bool {
	id := core.NodeID(a.Node)
	for _, share := range a.Has {
		if s.tasks.taken[id][share.Name]+share.Amount > amountOf(m.Offer.GetHas(), share.Name) {
			return false
		}
		if len(share.Pieces) > 0 && s.grantsPieceOf(id, share) {
			return false
		}
	}
	return true
}

// grantsPieceOf reports whether an open grant on a machine has one of the pieces of a share.
func (s *State) grantsPieceOf(id core.NodeID, share *wire.Share) bool {
	inShare := func(piece uint32) bool { return slices.Contains(share.Pieces, piece) }
	for _, t := range s.OpenOn(id) {
		for _, other := range OpenAttempt(t).Has {
			if other.Name == share.Name && slices.ContainsFunc(other.Pieces, inShare) {
				return true
			}
		}
	}
	return false
}

// resumeAttempt opens the grant of a suspended attempt again.
func (s *State) resumeAttempt(o *Outcome, c *wire.ResumeAttempt) {
	e := s.known(o, c.GetTask())
	if e == nil {
		return
	}
	o.Verdict = s.CheckResume(o.Task, c.Fence)
	if o.Verdict != nil {
		return
	}
	t := reopened(e.task)
	s.replace(o, e, t)
	a := OpenAttempt(t)
	detail := "attempt " + strconv.Itoa(int(a.N)) + " continues on " + s.directory.NameOf(core.NodeID(a.Node))
	o.Events = append(o.Events, Event{"task-assigned", Name(t), detail})
}

// reopened returns the record of a task in which its suspended attempt is open.
func reopened(old *wire.Task) *wire.Task {
	t := revise(old)
	t.Status, t.Reason = Assigned, ""
	last := len(t.Attempts) - 1
	t.Attempts[last] = closed(t.Attempts[last], "", nil)
	t.Attempts[last].Lost = false
	return t
}

// countsLate reports whether r is the result of the suspended attempt of t, and decides like that
// of an open grant. A failure counts only if the node has not stopped since the grant: the end of
// a machine makes tasks fail, too, and those belong elsewhere.
func (s *State) countsLate(t *wire.Task, fence uint64, r *wire.Result) bool {
	a := s.Suspended(t)
	if a == nil || a.Fence != fence || r.Lost || r.Cancelled || r.Unstarted {
		return false
	}
	m := s.directory.Find(core.NodeID(a.Node))
	return r.Good() || m.State == directory.Up && m.Row.Instance == a.Instance
}

// AwaitsReturn reports whether r is a failure of the suspended attempt of t that may count once the
// log has its machine as up. Proposed before that, it would be superseded.
func (s *State) AwaitsReturn(t *wire.Task, fence uint64, r *wire.Result) bool {
	a := s.Suspended(t)
	if a == nil || a.Fence != fence || r.Good() {
		return false
	}
	m := s.directory.Find(core.NodeID(a.Node))
	return m.State == directory.Down && m.Reason == Crash
}
