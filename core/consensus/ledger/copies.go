package ledger

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file has what the ledger knows of the copies of results. Package files/copies decides about them.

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
	m, known := s.directory.Member(core.NodeID(t.Attempts[len(t.Attempts)-1].Node))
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

// OwesCopies reports whether a task has ended with results that should be on the members.
func OwesCopies(t *wire.Task) bool {
	return len(t.Attempts) > 0 && (t.Result.GetCopies() > 0 || t.Result.GetNotCopied() != "")
}

// AwaitsResults reports whether anybody still needs the results of an attempt of t: they are those
// of the task, or the attempt has yet to be reported.
func AwaitsResults(t *wire.Task, a *wire.Attempt) bool {
	if IsFinal(t.Status) {
		return a == t.Attempts[len(t.Attempts)-1] && MayHaveCopies(t, a)
	}
	return a.Result == nil
}

// inheritCopyNotes keeps what the old row of a machine says about results. That concerns earlier
// tasks, so only an empty note ends it.
func inheritCopyNotes(m, old *wire.Agreed) {
	if m.Uncopied == nil {
		m.Uncopied = old.GetUncopied()
	}
	if m.FewCopies == nil {
		m.FewCopies = old.GetFewCopies()
	}
	if m.LostResults == nil {
		m.LostResults = old.GetLostResults()
	}
}

// maxCopyNote is the most bytes that one note of a wire.CopyReport may take.
const maxCopyNote = 2 << 10

// reportCopies writes a report into the rows that it concerns. Only one row has the lost results.
func reportCopies(s *State, r *wire.CopyReport) *wire.Verdict {
	largest := max(proto.Size(r.GetFewCopies()), proto.Size(r.GetLostResults()))
	for _, c := range r.GetUncopied() {
		largest = max(largest, proto.Size(c.GetTo()))
	}
	reporter, known := s.directory.Member(core.NodeID(r.GetNode()))
	switch {
	case s.features < core.FeaturesCopyReport:
		return refuse(core.CodeNo, "not all members know reports about copies")
	case !known || directory.IsWorker(reporter):
		return refuse(core.CodeUnheard, "a report about copies from %v, which is not a member", core.NodeID(r.GetNode()))
	case largest > maxCopyNote:
		return refuse(core.CodeBadInput, "a note about copies has %d bytes: at most %d are allowed", largest, maxCopyNote)
	}
	for _, m := range s.directory.Members() {
		if r.LostResults != nil && m.LostResults.GetCount() > 0 {
			m = proto.CloneOf(m)
			m.LostResults = &wire.ResultSet{}
			s.setMember(m)
		}
	}
	reporter = proto.CloneOf(reporter)
	reporter.FewCopies, reporter.LostResults = r.FewCopies, r.LostResults
	s.setMember(reporter)
	for _, c := range r.Uncopied {
		m, known := s.directory.Member(core.NodeID(c.GetNode()))
		if known && proto.Equal(m.Uncopied, c.GetFrom()) {
			m = proto.CloneOf(m)
			m.Uncopied = c.GetTo()
			s.setMember(m)
		}
	}
	return nil
}
