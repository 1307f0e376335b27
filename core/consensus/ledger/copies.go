package ledger

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file has what the ledger knows of the copies of results. Package daemon/handover makes them.

// UncopiedFor is how long a machine's row counts on from a task whose results it could not hand over.
const UncopiedFor = 24 * time.Hour

// NeedsCopy reports whether an attempt with this result, as its runner reports it, has left
// something for its submitter that the record of the task will not hold.
func NeedsCopy(spec *wire.Spec, r *wire.Result) bool {
	switch {
	case r.Lost || r.Unstarted:
		return false
	case len(spec.GetFetch().GetPaths()) > 0 && spec.Files != nil:
		return true
	case r.Truncated || len(r.StderrTail) > 0: // a record does not say how two streams were interleaved
		return true
	case len(r.StdoutTail) == 0:
		return false
	}
	// Only the last attempt keeps its tail, and a full tail may have been cut.
	return !r.Good() || len(r.StdoutTail) >= TailOf(spec)
}

// MayHaveCopies reports whether members other than that of an attempt of t may hold its results.
// They may even if its result does not say so: the attempt may have been lost after the hand-over,
// or have given up a moment before that was complete.
func MayHaveCopies(t *wire.Task, a *wire.Attempt) bool {
	r := a.Result
	if r.GetCopies() > 0 {
		return true
	}
	return (a.Pool != "" || t.Spec.GetReplicate()) && (r == nil || r.Lost || r.NotCopied != "")
}

// noteUncopied counts a task that has just ended against its machine, if its results are only there.
func (s *State) noteUncopied(id core.TaskID) {
	t, _ := s.Task(id)
	if t.GetResult().GetNotCopied() == "" {
		return // it runs again
	}
	m, known := s.members[core.NodeID(t.Attempts[len(t.Attempts)-1].Node)]
	if !known {
		return
	}
	note := &wire.Uncopied{Tasks: 1, LastNanos: s.wall, LastTask: Name(t), Why: ShortText(t.Result.NotCopied, 2*TrimmedText)}
	if time.Duration(s.wall-m.Uncopied.GetLastNanos()) < UncopiedFor {
		note.Tasks += m.Uncopied.GetTasks()
	}
	m = proto.CloneOf(m)
	m.Uncopied = note
	s.setMember(m)
}
