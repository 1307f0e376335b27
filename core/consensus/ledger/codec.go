package ledger

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"iter"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"hb/core"
	"hb/core/consensus/fsm"
	"hb/core/wire"
)

// Format is the version of the encoded ledger.
const Format = 1

// Version is the ledger as of one moment. Nothing that is applied later changes
// it, so that others may take their time with it; one at a time.
type Version struct {
	ledger   *wire.Ledger // all but the tasks and the state machines
	tasks    []kept
	machines fsm.Set // until they are encoded

	// What is not packed already, encoded: all but the tasks, then the open ones
	// and where each ends.
	head, open []byte
	shared     [][]byte // the state machines
	ends       []int
	sum        uint32 // of all bytes
}

// kept is one task of a version: open, or past with all its elements.
type kept struct {
	task *wire.Task
	past *past
}

// Version takes what the ledger is now. It copies pointers, and no record: a
// millisecond for as many as there may be.
func (s *State) Version() *Version {
	v := &Version{
		ledger: &wire.Ledger{
			Format: Format, Cluster: s.cluster[:], ClusterName: s.name,
			Applied: s.applied, WallNanos: s.wall, ExpiredMillis: s.expired,
			Epoch: uint64(s.epoch), Features: uint32(s.features),
			Schedules: s.Schedules(), TaskJobs: s.taskJobs, Carried: s.lastCarried(),
			Digest: s.digests.sum, Paused: s.paused, Acts: s.acts,
			Archived: s.archive.index, ArchivedSubmit: s.archive.submit, ArchivedMillis: s.archive.millis,
			HeldKeys: slices.Clone(s.archive.keys.list), Abandoned: s.archive.abandoned,
		},
		tasks: s.View(), machines: s.machines.Freeze(),
	}
	s.directory.Save(v.ledger)
	s.authority.Save(v.ledger)
	s.locks.Save(v.ledger)
	s.values.Save(v.ledger)
	return v
}

// Encode readies a version for everything below, which does so by itself; it may
// take a while, and must not be called at the same time as the rest. The ledger
// may go on meanwhile.
func (v *Version) Encode() {
	if v.head != nil {
		return
	}
	v.head = wire.Marshal(v.ledger)
	v.shared, v.machines = v.machines.Encode(), fsm.Set{}
	for _, k := range v.tasks {
		if k.task != nil {
			v.open = appendTask(v.open, k.task)
			v.ends = append(v.ends, len(v.open))
		}
	}
	for b := range v.pieces() {
		v.sum = wire.AddChecksum(v.sum, b)
	}
}

// pieces are the bytes (wire.Ledger), in order: equal states, equal bytes. Of what
// has ended nothing is copied.
func (v *Version) pieces() iter.Seq[[]byte] {
	v.Encode()
	return func(yield func([]byte) bool) {
		if !yield(v.head) {
			return
		}
		for _, b := range v.shared {
			if !yield(b) {
				return
			}
		}
		from, open := 0, v.ends
		for _, k := range v.tasks {
			if k.past != nil {
				if !yield(k.past.packed) || len(k.past.block) > 0 && !yield(k.past.block) {
					return
				}
				continue
			}
			if !yield(v.open[from:open[0]]) {
				return
			}
			from, open = open[0], open[1:]
		}
	}
}

// Size is how many bytes there are.
func (v *Version) Size() (size int64) {
	for b := range v.pieces() {
		size += int64(len(b))
	}
	return size
}

// Sum is their wire.Checksum.
func (v *Version) Sum() uint32 {
	v.Encode()
	return v.sum
}

// WriteTo writes them.
func (v *Version) WriteTo(w io.Writer) (written int64, err error) {
	out := bufio.NewWriterSize(w, 64<<10)
	for b := range v.pieces() {
		n, err := out.Write(b)
		written += int64(n)
		if err != nil {
			return written, err
		}
	}
	return written, out.Flush()
}

// ReadAt reads a part of them, as an io.ReaderAt does.
func (v *Version) ReadAt(p []byte, off int64) (n int, err error) {
	for b := range v.pieces() {
		if off >= int64(len(b)) {
			off -= int64(len(b))
			continue
		}
		n += copy(p[n:], b[off:])
		if off = 0; n == len(p) {
			return n, nil
		}
	}
	return n, io.EOF
}

// Bytes are all of them in one piece.
func (v *Version) Bytes() []byte {
	b := bytes.NewBuffer(make([]byte, 0, v.Size()))
	v.WriteTo(b)
	return b.Bytes()
}

// Encode is the ledger as bytes, for Decode.
func (s *State) Encode() []byte { return s.Version().Bytes() }

// Decode reads what Encode wrote. Bytes of a newer format, or that contradict
// themselves, are an error.
func Decode(b []byte) (*State, error) {
	var l wire.Ledger
	head, tasks, err := parts(b)
	if err == nil {
		err = wire.UnmarshalLong(head, &l)
	}
	if err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	switch {
	case l.Format != Format:
		return nil, fmt.Errorf("ledger: format %d, here is %d: %w", l.Format, Format, wire.ErrVersion)
	case len(l.Cluster) != len(core.ClusterID{}):
		return nil, fmt.Errorf("ledger: a cluster ID of %d bytes: %w", len(l.Cluster), wire.ErrMalformed)
	}
	s := New(core.ClusterID(l.Cluster), l.ClusterName)
	s.applied, s.wall, s.expired, s.epoch = l.Applied, l.WallNanos, l.ExpiredMillis, core.Epoch(l.Epoch)
	s.digests, s.paused = digests{sum: l.Digest, since: l.Applied}, l.Paused
	if s.machines, err = fsm.Load(l.StateMachines, l.Applied); err == nil {
		err = s.load(&l)
	}
	if err == nil {
		err = s.loadTasks(tasks)
	}
	if err != nil {
		return nil, fmt.Errorf("ledger: %w: %w", wire.ErrMalformed, err)
	}
	return s, nil
}

// parts tells the records of tasks, which are most of it, each with its frame,
// from the rest. They are counted and judged first: records of nothing, two bytes
// each, would take sixty times as much in a list that grows.
func parts(b []byte) (head []byte, tasks [][]byte, err error) {
	size, count, mixed := 0, 0, false
	err = eachPart(b, func(part []byte, field protowire.Number) error {
		switch {
		case field == taskField && len(part) < leastTask:
			return fmt.Errorf("%w: a task of %d bytes", wire.ErrMalformed, len(part))
		case (field == memberField || field == tombstoneField) && len(part) < leastMember:
			return fmt.Errorf("%w: a member of %d bytes", wire.ErrMalformed, len(part))
		case field != taskField:
			size, mixed = size+len(part), count > 0
		default:
			count++
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	head, tasks = b[:size], make([][]byte, 0, count) // as Encode orders them
	if mixed {
		head = make([]byte, 0, size)
	}
	return head, tasks, eachPart(b, func(part []byte, field protowire.Number) error {
		if field == taskField {
			tasks = append(tasks, part)
		} else if mixed {
			head = append(head, part...)
		}
		return nil
	})
}

// leastTask is less than any record of a task takes with its frame: its ID alone
// has 16 bytes.
const leastTask = 16

// The fields of wire.Ledger that hold members and forgotten members, and the least that one
// of these takes: its ID has 8 bytes.
const (
	memberField    = 4
	tombstoneField = 71
	leastMember    = 8
)

// eachPart visits the fields of an encoded ledger. It passes the number of a field that can
// hold a record, and 0 for others.
func eachPart(b []byte, visit func(part []byte, field protowire.Number) error) error {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return fmt.Errorf("%w: %w", wire.ErrMalformed, protowire.ParseError(n))
		}
		m := protowire.ConsumeFieldValue(number, kind, b[n:])
		if m < 0 {
			return fmt.Errorf("%w: %w", wire.ErrMalformed, protowire.ParseError(m))
		}
		if kind != protowire.BytesType {
			number = 0
		}
		if err := visit(b[:n+m], number); err != nil {
			return err
		}
		b = b[n+m:]
	}
	return nil
}

// load takes in all but the tasks. Everything that is relied on is checked before.
func (s *State) load(l *wire.Ledger) error {
	if l.Features > math.MaxUint16 {
		return fmt.Errorf("feature level %d", l.Features)
	}
	s.features = core.Features(l.Features)
	if err := s.directory.Load(l); err != nil {
		return err
	}
	for _, m := range l.Members {
		s.tasks.pools.countOffer(nil, m)
	}
	if err := s.authority.Load(l); err != nil {
		return err
	}
	for _, sc := range l.Schedules {
		if err := checkSchedule(sc); err != nil {
			return err
		}
		if _, twice := s.Schedule(sc.Name); twice {
			return fmt.Errorf("schedule %q is there twice", sc.Name)
		}
		s.keepSchedule(sc)
	}
	s.taskJobs = l.TaskJobs
	if err := s.taskJobs.Check(); err != nil {
		return err
	}
	if err := s.locks.Load(l); err != nil {
		return err
	}
	s.archive = archive{index: l.Archived, submit: l.ArchivedSubmit, millis: l.ArchivedMillis, after: l.Archived}
	s.archive.abandoned = l.Abandoned[:len(l.Abandoned)&^1]
	if err := s.archive.keys.load(l.HeldKeys); err != nil {
		return err
	}
	s.acts = l.Acts
	if err := s.checkActs(); err != nil {
		return err
	}
	if err := s.loadCarried(l.Carried); err != nil {
		return err
	}
	return s.values.Load(l, s.valueBounds())
}
