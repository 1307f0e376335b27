package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"
	"unique"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/files/copies"
	"hb/core/wire"
)

const (
	// grace is how long an output does not give way unless the disk is about to be full: its
	// reader may not have got to it yet.
	grace = time.Hour
)

// An Output is what an attempt that has ended left on this member: what it printed, and its
// directory.
type Output struct {
	Fence         core.Fence
	Bytes, Inodes int64
	Written       int64 // Unix nanoseconds
	Failed        bool
	// Copy marks a result that this member has accepted from another machine. It counts against no
	// share, and gives way only in an urgent sweep.
	Copy bool
	// Worth orders an urgent sweep. It is copies.Last for each result that should have copies, until
	// others are known.
	Worth copies.Worth

	owned   bool // its task is known, and so are the following
	pinned  bool // it does not give way
	expires int64
	job     unique.Handle[string]
}

// An owner is what an output's task says about it.
type owner struct {
	task    core.TaskID
	expires int64
	written bool // the log has the expiry; before feature level 6 it did not
	job     string
}

func ownerOf(t *wire.Task) owner {
	return owner{core.TaskID(t.Id), ledger.Expires(t), t.KeepNanos > 0 || t.Spec.KeepNanos > 0, ledger.Job(t)}
}

func (o owner) encode() []byte {
	return append(append(binary.BigEndian.AppendUint64(o.task[:], uint64(o.expires)), byteOf(o.written)), o.job...)
}

func decodeOwner(b []byte) owner {
	return owner{core.TaskID(b), int64(binary.BigEndian.Uint64(b[16:])), b[24] == 1, string(b[25:])}
}

// indexOutputs records the owner of each output that a task has left on this member, and of each
// copy that this member holds or may get later.
func (h *Tasks) indexOutputs(t *wire.Task, by owner) error {
	var value []byte
	var b Batch
	r := elementReader{db: h.db, of: t}
	for n, e := 0, t; ; {
		for i, a := range e.GetAttempts() {
			here := a.Node == h.self.Load() && (i < len(e.Attempts)-1 || !leftNothing(e))
			if !here && !ledger.MayHaveCopies(e, a) {
				continue
			}
			if value == nil {
				value = by.encode()
			}
			b.Put(outputsBucket, binary.BigEndian.AppendUint64(nil, a.Fence), value)
		}
		if n++; n > int(t.Elements) || len(b.changes) >= scanEntries {
			h.db.Write(&b)
			h.relieve()
			b = Batch{}
		}
		if n > int(t.Elements) {
			return nil
		}
		var err error
		if e, err = r.readIfKept(n, h.self.Load()); err != nil {
			return err
		}
	}
}

// poolTag begins the field of an encoded attempt that names its worker's pool: number 1500, with a length.
const poolTag = "\xe2\x5d"

// readIfKept is like readIfOn, but also returns an element of which there may be copies.
func (r *elementReader) readIfKept(n int, member uint64) (*wire.Task, error) {
	record, err := r.encoded(n)
	if err == nil && (r.of.Spec.Replicate || bytes.Contains(record, []byte(poolTag))) {
		return r.read(n)
	}
	return r.readIfOn(n, member)
}

// KeepOutput records when an output expires whose task has no record here, as on a worker.
func (h *Tasks) KeepOutput(f core.Fence, job string, expires int64) {
	var b Batch
	b.Put(outputsBucket, binary.BigEndian.AppendUint64(nil, uint64(f)), owner{expires: expires, written: true, job: job}.encode())
	h.db.Write(&b)
}

// leftNothing reports whether the last attempt of a task is known to have left nothing on disk.
func leftNothing(t *wire.Task) bool {
	r := t.Result
	return r.Good() && !r.Truncated && len(r.StdoutTail)+len(r.StderrTail) == 0 && t.Spec.Files == nil
}

// A Sweep decides which outputs a member deletes.
type Sweep struct {
	// Outputs are those on the disk, sorted by fence. They must be listed before the ledger is read.
	Outputs []Output
	// Records, Applied and Last are of the ledger.
	Records ledger.View
	Applied uint64
	Last    Spared
	// Now is the Unix time in nanoseconds. If it is 0, nothing expires.
	Now int64
	// Keep is how long an output is kept whose expiry the log does not have.
	Keep time.Duration
	// Bytes and Inodes are what the outputs may take.
	Bytes, Inodes int64
	// Urgent says that the room is needed now, so that outputs give way in their first hour too.
	Urgent bool
	// KeepLast says that an urgent sweep only seeks a margin, which is not worth a result's last copy.
	KeepLast bool
}

// A Verdict is the outcome of a Sweep.
type Verdict struct {
	Expired []Output
	Early   []Output // those that give way before their time
	Kept    []Output
	Next    int64 // when the first of Kept expires
}

// Job returns the job that a judged output counts for.
func (o Output) Job() string { return o.job.Value() }

// Judge decides which outputs go. Those of tasks that have not ended stay, with the elements that
// have, and so do the last runs of schedules until they expire. It changes s.Outputs.
func (h *Tasks) Judge(s Sweep) (v Verdict, err error) {
	s.ownByLedger(h.self.Load())
	if err := h.ownByHistory(&s); err != nil {
		return v, err
	}
	if err := h.ownBySearch(&s); err != nil {
		return v, err
	}
	doubt, unknown := h.Fetching(), unique.Make("tasks without a record")
	v.Next, v.Kept = 1<<63-1, s.Outputs[:0]
	for _, o := range s.Outputs {
		if !o.owned {
			o.job, o.pinned = unknown, o.Fence.Index() > s.Applied
		}
		if o.expires == 0 && (o.owned || !o.pinned && !doubt) {
			o.expires = o.Written + int64(s.Keep)
		}
		if o.expires != 0 && o.expires < s.Now {
			v.Expired = append(v.Expired, o)
			continue
		}
		v.Kept, v.Next = append(v.Kept, o), min(v.Next, cmp.Or(o.expires, v.Next))
	}
	s.giveWay(&v, s.Bytes, func(o Output) int64 { return o.Bytes })
	s.giveWay(&v, s.Inodes, func(o Output) int64 { return o.Inodes })
	return v, nil
}

func (s *Sweep) find(fence uint64) *Output {
	at, found := slices.BinarySearchFunc(s.Outputs, core.Fence(fence), func(o Output, f core.Fence) int { return cmp.Compare(o.Fence, f) })
	if !found {
		return nil
	}
	return &s.Outputs[at]
}

func (s *Sweep) own(o *Output, by owner) {
	o.owned, o.job, o.pinned = true, unique.Make(by.job), s.Last.has(by.task[:])
	if by.written {
		o.expires = by.expires
	}
	// As in expireRecord. The outputs of a worker have no task.
	mayBeLast := by.task != core.TaskID{} && o.Fence.Index() > s.Applied
	if by.expires < s.Now && (mayBeLast || s.Last.Outlasts(by.task, by.expires)) {
		o.expires = 1<<63 - 1
		o.pinned = s.Last[by.task] == needed // any other gives way when the disk is short
	}
}

func (s *Sweep) ownByLedger(self uint64) {
	if len(s.Outputs) == 0 {
		return
	}
	var by owner
	open := false
	for t := range s.Records.All() {
		if t.N == 0 {
			by, open = ownerOf(t), !ledger.IsFinal(t.Status)
		}
		for _, a := range t.Attempts {
			if o := s.find(a.Fence); o != nil && (o.Copy || a.Node == self || ledger.MayHaveCopies(t, a)) {
				if s.own(o, by); open {
					o.pinned, o.expires = true, 1<<63-1
				}
			}
		}
	}
}

// ownByHistory also deletes the entries that are of no more use.
func (h *Tasks) ownByHistory(s *Sweep) error {
	if err := h.Settle(); err != nil {
		return err
	}
	return h.db.Scan(outputsBucket, nil, func(key, value []byte) bool {
		switch o, by := s.find(binary.BigEndian.Uint64(key)), decodeOwner(value); {
		case o != nil && !o.owned:
			s.own(o, by)
		case o == nil && by.expires < s.Now && !s.Last.Outlasts(by.task, by.expires):
			var b Batch
			b.Delete(outputsBucket, key)
			h.db.Write(&b)
			h.relieve()
		}
		return true
	})
}

// giveWay moves outputs from v.Kept to v.Early until the rest takes at most room. An urgent sweep
// takes those of the least worth first, and none if all that may go would not be enough.
func (s *Sweep) giveWay(v *Verdict, room int64, size func(Output) int64) {
	sum := func(match func(Output) bool) (n int64) {
		for _, o := range v.Kept {
			if match(o) {
				n += size(o)
			}
		}
		return n
	}
	if !s.Urgent {
		s.trim(v, room, size, func(o Output) bool { return !o.Copy && o.Worth != copies.Last })
		return
	}
	most := copies.Last
	if s.KeepLast {
		most = copies.Plain
	}
	if sum(func(o Output) bool { return o.pinned || o.Worth > most }) > room {
		return
	}
	for worth := copies.Spare; worth <= most; worth++ {
		stays := func(o Output) bool { return o.pinned || o.Worth != worth }
		s.trim(v, max(0, room-sum(stays)), size, func(o Output) bool { return !stays(o) })
	}
}

// trim is giveWay among the outputs that count. The jobs that take the most lose their oldest, those of
// failed attempts last. What a large job may not lose yet is not taken from the small ones instead.
func (s *Sweep) trim(v *Verdict, room int64, size func(Output) int64, counts func(Output) bool) {
	sizes, excess := map[unique.Handle[string]]int64{}, -room
	for _, o := range v.Kept {
		if counts(o) {
			excess += size(o)
			sizes[o.job] += size(o)
		}
	}
	if excess <= 0 {
		return
	}
	share := fairShare(slices.Collect(maps.Values(sizes)), room)
	slices.SortStableFunc(v.Kept, func(a, b Output) int {
		return cmp.Or(cmp.Compare(byteOf(a.Failed), byteOf(b.Failed)), cmp.Compare(a.Written, b.Written))
	})
	v.Kept = slices.DeleteFunc(v.Kept, func(o Output) bool {
		fresh := !s.Urgent && s.Now-o.Written <= int64(grace)
		if size(o) == 0 && o.Inodes == 0 {
			return false // it is on another disk, so deleting it frees nothing
		}
		if excess <= 0 || !counts(o) || sizes[o.job] <= share || o.pinned || fresh {
			return false
		}
		sizes[o.job], excess, v.Early = sizes[o.job]-size(o), excess-size(o), append(v.Early, o)
		return true
	})
}

// NoteDropped counts outputs that were deleted early, at a Unix time in nanoseconds.
func (h *Tasks) NoteDropped(now int64, early []Output) error {
	if len(early) == 0 {
		return nil
	}
	return h.change(func() error {
		s := &h.summary
		s.DroppedOutputs, s.DroppedJob, s.DroppedAt = s.DroppedOutputs+int64(len(early)), early[len(early)-1].Job(), now
		return h.write(&Batch{})
	})
}
