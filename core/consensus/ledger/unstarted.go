package ledger

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

const (
	// maxStarts is on how many members a command that cannot be executed is tried.
	maxStarts = 4
	// hopeless is how many elements must have failed to start, with no success, for the others to be tried
	// on one member only.
	hopeless = 16
)

// settleUnstarted ends an attempt whose command never ran. Another attempt is therefore safe even
// with --once, and uses up no retry.
func settleUnstarted(s *State, o *Outcome, e *entry, r *wire.Result) {
	if r.Hung() && hungTooLong(e.task, s.wall) {
		r = proto.CloneOf(r)
		r.Cancelled, r.TimedOut = false, true
	}
	if !r.Hung() && !mayStartElsewhere(s, e.task) {
		s.settleFailure(o, e, r)
		return
	}
	why := fmt.Sprintf("could not start on %s: %s", s.directory.NameOf(core.NodeID(OpenAttempt(e.task).Node)), r.Error)
	s.queueAgain(o, e, closeAttempt(e.task, Requeued, r), why)
}

// hungTooLong reports whether the starts of a task have hung for all of its time limit, or in all
// attempts that its record keeps.
func hungTooLong(t *wire.Task, wall int64) bool {
	first := len(t.Attempts) - 1
	for first > 0 && t.Attempts[first-1].Result.Hung() {
		first--
	}
	limit := time.Duration(t.Spec.TimeLimitNanos)
	return limit > 0 && (time.Duration(wall-t.Attempts[first].GrantedNanos) >= limit || len(t.Attempts)-first == KeepAttempts)
}

// mayStartElsewhere reports whether a task whose open attempt could not start gets another member.
func mayStartElsewhere(s *State, t *wire.Task) bool {
	if t.Target != 0 || t.Spec.On != "" {
		return false
	}
	if t.N > 0 {
		p, _ := s.Task(core.TaskID(t.Parent))
		ran := s.features >= core.FeaturesKeepGoing && (p.GetWorst() < 125 || p.GetWorst() > int32(core.CodeNotFound)) // bad lines say nothing of the command
		if p.GetFailed() >= hopeless && p.Failed == p.Done && !ran {
			return false
		}
	}
	var tried []uint64
	for _, a := range t.Attempts {
		if a.Result.GetUnstarted() {
			tried = append(tried, a.Node)
		}
	}
	here := OpenAttempt(t).Node
	if slices.Contains(tried, here) || len(tried)+1 >= maxStarts { // in the first case, no other came free
		return false
	}
	return slices.ContainsFunc(s.directory.All(), func(m *wire.Agreed) bool {
		return m.State == directory.Up && m.Row.Id != here && !slices.Contains(tried, m.Row.Id) && Objection(t.Spec, m) == ""
	})
}
