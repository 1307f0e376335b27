package ledger

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// From core.FeaturesHistory on, the command that ends a task also fixes when it expires, and the
// ledger holds only the records that ended last. The others move to each member's history, which
// keeps them until they expire. What moves, and when, is the same on all members. Apply never
// reads a history: a proposer says in its command what it has found there (wire.Submit).

const (
	// DefaultKeep is how long a task is kept after its end, without --keep and [output] keep.
	DefaultKeep = 14 * 24 * time.Hour

	// recentRecords, elements included, and recentBytes bound the ended tasks in the ledger.
	recentRecords = 2000
	recentBytes   = 2 << 20
	// moveMost is how many tasks one entry moves at most, so that applying it stays short.
	moveMost = 1024
)

// Expires returns the Unix time, in nanoseconds, at which a task that has ended expires with its
// elements, lines, output and files.
func Expires(t *wire.Task) int64 {
	return plus(t.EndedNanos, cmp.Or(t.KeepNanos, t.Spec.GetKeepNanos(), int64(DefaultKeep)))
}

// plus adds a duration to a time without overflow.
func plus(nanos, d int64) int64 { return max(nanos, nanos+min(d, 1<<63-1-max(nanos, 0))) }

// keepOf returns how long a task that ends is kept: as its --keep says, or else the member that
// ran it, and at least for as long as its key lasts.
func (s *State) keepOf(t *wire.Task) int64 {
	if t.Spec.KeepNanos > 0 {
		return t.Spec.KeepNanos
	}
	keep := cmp.Or(t.KeepNanos, s.membersKeep(t))
	if keep == 0 { // nothing ran
		for _, id := range s.directory.MemberIDs() {
			if m := s.directory.Find(id); m.State != directory.Left {
				keep = max(keep, keepOn(m))
			}
		}
	}
	if t.Spec.Key != "" {
		keep = max(keep, keyLife(t.Spec, t.Status))
	}
	return keep
}

// membersKeep returns the longest [output] keep of the members that had an attempt of a task.
func (s *State) membersKeep(t *wire.Task) (keep int64) {
	for _, a := range t.Attempts {
		keep = max(keep, keepOn(s.directory.Find(core.NodeID(a.Node))))
	}
	return keep
}

func keepOn(m *wire.Agreed) int64 {
	return cmp.Or(max(0, m.GetOffer().GetKeepNanos()), int64(DefaultKeep))
}

func (s *State) archives() bool { return s.features >= core.FeaturesHistory }

// archive is what the ledger knows of the records that have moved.
type archive struct {
	index  uint64 // at which the last one moved
	submit uint64 // none was submitted at a later index
	millis int64  // none was minted later
	keys   heldKeys
	// abandoned is as in Moved. It is replaced, never changed.
	abandoned []uint64

	// These fields are not replicated.
	moved   []Record      // since TakeMoved
	deleted []core.TaskID // likewise
	after   uint64        // index, before those
	told    bool          // TakeMoved has returned something
}

// Moved holds the records that left the ledger at the indexes in (After, Index]. A history
// that has not seen all indexes up to Index must get the rest from another member.
type Moved struct {
	After, Index uint64
	Millis       int64 // no task that has ever moved was minted later (Unix time)
	Records      []Record
	Deleted      []core.TaskID // tasks that expire now, of these or of earlier ones
	// Abandoned has pairs of indexes: a restore has undone the moves after the first, up to the second.
	Abandoned []uint64
}

// Count returns the number of records, elements included.
func (m Moved) Count() (n int) {
	for _, r := range m.Records {
		n += 1 + len(r.ends)
	}
	return n
}

// TakeMoved returns what has moved since the last call, and whether there is anything to tell.
func (s *State) TakeMoved() (Moved, bool) {
	a := &s.archive
	if len(a.moved)+len(a.deleted) == 0 && (a.told || a.index == 0 && len(a.abandoned) == 0) {
		return Moved{}, false
	}
	m := Moved{a.after, a.index, a.millis, a.moved, a.deleted, a.abandoned}
	a.moved, a.deleted, a.after, a.told = nil, nil, a.index, true
	return m, true
}

// Abandon has all histories drop the records that have moved since s was saved, so that a
// restore leaves every member with the same. Call it after Begin.
func Abandon(s *State) {
	if a := &s.archive; s.features >= core.FeaturesUndoMoves {
		a.abandoned, a.told = append(slices.Clip(a.abandoned), a.index, s.applied-1), false
	}
}

// A Record is a task that has ended, with its elements. It never changes.
type Record struct {
	Index uint64 // at which it moved
	past  *past
	ends  []end
}

// Task returns the task's own record.
func (r Record) Task() *wire.Task { return r.past.unpack() }

// Elements yields the marshalled records of the elements in order, without their spec.
func (r Record) Elements() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		r.past.each(func(_ uint32, packed []byte) bool { return yield(unframed(packed)) })
	}
}

// Ends returns the numbers of the elements in the order of their ends.
func (r Record) Ends() []uint32 {
	numbers := make([]uint32, len(r.ends))
	for i, e := range r.ends {
		numbers[i] = e.n
	}
	return numbers
}

// Archived reports whether a task that the ledger does not have may be in the history.
func (s *State) Archived(id core.TaskID) bool {
	return s.archive.millis > 0 && mintedMillis(id) <= s.archive.millis && s.tasks.find(id) == nil
}

// HasArchived reports whether any record has moved to the history.
func (s *State) HasArchived() bool { return s.archive.index > 0 }

// LastArchived returns the last index at which a record moved to the history or was deleted there.
func (s *State) LastArchived() uint64 { return s.archive.index }

// Overfull reports whether the next entry would move records to the history.
func (s *State) Overfull() bool { return s.archives() && s.overBy(1) }

// overBy reports whether the ended tasks take more than factor times their bounds.
func (s *State) overBy(factor int) bool {
	x := &s.tasks
	return x.ended.len()+x.endedElements > factor*s.bounds.recent || x.endedWhole > factor*s.bounds.recentBytes
}

// moveOldest keeps the ended tasks within their bounds. What the present entry has ended stays,
// because its outcomes refer to it.
func (s *State) moveOldest() {
	s.tasks.shrinkFresh()
	if s.overBy(2) { // one large task must not push out all others
		for _, e := range s.bulky() {
			if s.endedNow(e) {
				return
			}
			s.move(e)
		}
	}
	for range moveMost {
		if !s.overBy(1) || s.endedNow(s.tasks.ended.entries()[0]) {
			return
		}
		s.move(s.tasks.ended.entries()[0])
	}
}

func (s *State) endedNow(e *entry) bool { return core.Fence(e.past.final).Index() == s.applied }

// bulky returns those of the tasks that ended last which are over the bounds by themselves.
func (s *State) bulky() (list []*entry) {
	ended := s.tasks.ended.entries()
	for _, e := range ended[max(0, len(ended)-moveMost):] {
		if int(e.past.elements) > s.bounds.recent || e.past.blockSize > s.bounds.recentBytes {
			list = append(list, e)
		}
	}
	return list
}

// move takes an ended task out of the ledger, for the history.
func (s *State) move(e *entry) {
	a, p := &s.archive, e.past
	a.index, a.submit = s.applied, max(a.submit, core.Fence(p.submitted.at).Index())
	a.millis = max(a.millis, Minted(p.id, p.ended))
	a.moved = append(a.moved, Record{s.applied, p, e.ends})
	if p.spec.Key != "" {
		a.keys.add(heldKey(s.features, p, keyUntil(p)))
	}
	s.tasks.drop(e)
}

// deleteTask has the histories delete a task that has ended, whether it is there yet or here.
func (s *State) deleteTask(o *Outcome, c *wire.DeleteTask) {
	e := s.lookup(c.GetTask())
	switch {
	case !s.archives() || len(c.GetTask()) != len(core.TaskID{}):
		o.Verdict = refuse(core.CodeBadInput, "task %x cannot be deleted", c.GetTask())
	case e != nil:
		if o.Verdict = Undeletable(e.record()); o.Verdict == nil {
			s.move(e)
		}
	}
	if o.Verdict == nil {
		s.archive.index, s.archive.deleted = s.applied, append(s.archive.deleted, core.TaskID(c.Task))
	}
}

// Undeletable says why a task cannot be deleted, or returns nil.
func Undeletable(t *wire.Task) *wire.Verdict {
	switch {
	case t.N > 0:
		return refuse(core.CodeNo, "%s is an element of a task: only the whole task can be deleted", Name(t))
	case !IsFinal(t.Status):
		return refuse(core.CodeNo, "task %s has not ended: it is %s", Name(t), Shown(t))
	}
	return nil
}

// EndedRecords returns how many records of ended tasks the ledger has, and the Unix time in
// nanoseconds at which the first to end was submitted, or 0.
func (s *State) EndedRecords() (records int, since int64) {
	x := &s.tasks
	if x.ended.len() > 0 {
		since = x.ended.entries()[0].record().SubmittedNanos
	}
	return x.ended.len() + x.endedElements, since
}

// Minted returns the Unix time, in milliseconds, at which the ID of a task was created, but no later
// than the task's end: a client's clock that runs ahead must not make the IDs of others look old.
func Minted(id core.TaskID, endedNanos int64) int64 { return min(mintedMillis(id), endedNanos/1e6) }

// Due returns up to limit tasks that have expired, or whose key has, by the Unix time now, in
// nanoseconds.
func (s *State) Due(now int64, limit int) (ids []core.TaskID) {
	for e := range s.tasks.ended.each() {
		if p := e.past; len(ids) < limit && (p.expires < now || p.spec.Key != "" && keyUntil(p) < now) {
			ids = append(ids, e.past.id)
		}
	}
	return ids
}

// mayHaveMoved reports whether a submit may repeat one whose record is in the history: nobody has
// looked there, or a task that was submitted since then has moved already.
func (s *State) mayHaveMoved(c *wire.Submit) bool {
	return s.Archived(core.TaskID(c.Task)) && c.AbsentAt < s.archive.submit
}

// Job returns the name under which a task's use of space is counted: its schedule, the task
// itself if it has elements, or else its user and name.
func Job(t *wire.Task) string {
	switch {
	case t.Schedule != "":
		return "schedule " + t.Schedule
	case t.Elements > 0:
		return "task " + core.TaskID(t.Id).String()
	case t.Spec.GetBy() == "":
		return "tasks named " + t.Spec.GetName()
	}
	return "tasks of " + t.Spec.By + " named " + t.Spec.Name
}
