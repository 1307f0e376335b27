// Package retention deletes the records, output and directories of tasks when they expire, and
// earlier when they take too much of the disk.
//
// core/files/space says how much room results have, and core/consensus/history which of them go
// first. policy.go says how much is evicted when a task or the log needs room at once.
// A Sweeper gets its disk and its clock from the caller, so the simulator can drive it.
package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/files/copies"
	"hb/core/files/space"
	"hb/core/node/tasks"
)

const (
	// sweepEvery is how often the node looks for what has expired or takes too much.
	sweepEvery = time.Minute
	// sweepRest is how many times as long as a sweep took the next one waits, unless the disk is
	// short: very many outputs cost a hundredth of a processor at most.
	sweepRest = 100
	// leastHistory is what the records of tasks may take however full the disk is, unless that is
	// more than all results may take of an empty one.
	leastHistory = 64 << 20
)

// Disk holds what attempts have left on a member.
type Disk interface {
	Usage() (space.Usage, error)
	// Outputs returns those of the attempts that have ended, sorted by fence. It returns false
	// while the node does not know which attempts run.
	Outputs() (outputs []history.Output, known bool, err error)
	Drop(core.Fence) error
}

// A WorkDisk is the disk with the directories of attempts. If it is another file system than the Disk, each
// of the two has its own share and reserve, and lists every output with the space that it takes there.
type WorkDisk interface {
	Disk
	IsApart() bool
}

// Replicas knows the copies that other members have.
type Replicas interface {
	// Worth returns the worth of this machine's copy of each of some results. It asks other members.
	// The answer holds until the caller, having deleted what it must, calls done.
	Worth(fences []uint64) (worth []copies.Worth, done func())
	// DroppedEarly says that this machine has deleted some of those results before their time.
	DroppedEarly()
}

// Options connect a Sweeper to its member.
type Options struct {
	Disk     Disk
	Work     WorkDisk // may be nil
	Replicas Replicas // is used only if Disk has outputs of the worth copies.Last
	Records  *history.Tasks
	Keep     time.Duration // for output whose expiry the log does not have
	View     func() (tasks.RetentionView, error)
	Now      func() time.Time
	Log      func(warn bool, text string)
	// ClearSpares, unless nil, deletes files that only save work, and reports whether there were any.
	// They go before any output is evicted.
	ClearSpares func() bool
}

// A Sweeper enforces the retention of one member. It is safe for concurrent use.
type Sweeper struct {
	Options
	urge chan struct{} // asks Run for a sweep now

	mu         sync.Mutex // held during a sweep
	data, work diskState
}

// A diskState is what a Sweeper remembers of one disk. Only kept may be used without the Sweeper's lock.
type diskState struct {
	kept    atomic.Pointer[Kept]
	applied uint64    // of the ledger at the last sweep
	next    int64     // when an output expires next, in Unix nanoseconds
	rested  time.Time // when the next sweep may list the outputs
	policy  policy
}

// A sweptDisk is a disk together with its state.
type sweptDisk struct {
	Disk
	*diskState
	name string // for the log
}

func (s *Sweeper) dataDisk() sweptDisk { return sweptDisk{s.Disk, &s.data, "the data directory"} }

func (s *Sweeper) workDisk() sweptDisk { return sweptDisk{s.Work, &s.work, `the directory "work"`} }

func (s *Sweeper) hasWorkDisk() bool { return s.Work != nil && s.Work.IsApart() }

func (d *diskState) lastKept() Kept { return *cmp.Or(d.kept.Load(), &Kept{}) }

// New returns a Sweeper that has not swept yet.
func New(o Options) *Sweeper { return &Sweeper{Options: o, urge: make(chan struct{}, 1)} }

// Kept describes the outputs that a sweep has left.
type Kept struct {
	space.Amount
	Own   space.Amount // without the copies of other machines' results
	Count int64
	Since int64 // when the oldest was written, in Unix nanoseconds
}

// room returns how much this machine's own outputs and records of that size may take. It counts the
// copies as free, so that accepting one deletes nothing.
func (k Kept) room(u space.Usage, records int64) space.Amount {
	return u.Room(space.Amount{Bytes: k.Bytes + records, Inodes: k.Inodes})
}

// Kept returns what the last sweep has left. It does not wait for the disk.
func (s *Sweeper) Kept() Kept {
	kept := s.data.lastKept()
	work := s.work.lastKept()
	kept.Bytes += work.Bytes
	kept.Inodes += work.Inodes
	kept.Own.Bytes += work.Own.Bytes
	kept.Own.Inodes += work.Own.Inodes
	return kept
}

// Soon asks Run for a sweep, and does not wait for it.
func (s *Sweeper) Soon() {
	select {
	case s.urge <- struct{}{}:
	default:
	}
}

// Run sweeps every minute until ctx ends. It also keeps the log's reserve free whenever printed
// says that an attempt has left output.
func (s *Sweeper) Run(ctx context.Context, printed <-chan struct{}) {
	said := ""
	due := time.After(2 * time.Second) // the first waits until the log is applied
	for {
		var err error
		select {
		case <-due:
			err, due = s.Sweep(false), time.After(sweepEvery)
		case <-s.urge:
			err = s.Sweep(true)
		case <-printed:
		case <-ctx.Done():
			return
		}
		err = cmp.Or(err, s.MakeRoom(0, 0), s.MakeRoomForWork(space.Amount{}))
		if err != nil && !errors.Is(err, ErrStopping) && err.Error() != said {
			said = err.Error()
			s.Log(true, "this node cannot delete old results of tasks: "+said)
		}
	}
}

// ErrStopping is the error of View once the node stops. Run does not log it.
var ErrStopping = errors.New("the node is stopping")

// MakeRoom evicts output of any age until so many bytes and inodes are freed and the log's reserve
// is free. If less than that can be evicted, it evicts nothing.
func (s *Sweeper) MakeRoom(bytes, inodes int64) error { return s.makeRoom(s.dataDisk(), bytes, inodes) }

// MakeRoomForWork is like MakeRoom for the WorkDisk. It does nothing unless that is apart.
func (s *Sweeper) MakeRoomForWork(lack space.Amount) error {
	if !s.hasWorkDisk() {
		return nil
	}
	return s.makeRoom(s.workDisk(), lack.Bytes, lack.Inodes)
}

func (s *Sweeper) makeRoom(d sweptDisk, bytes, inodes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	began, lack := s.Now(), space.Amount{Bytes: bytes, Inodes: inodes}
	if !d.policy.due(began, lack) {
		return nil
	}
	spared, err := s.freeSpares(d, lack)
	if err != nil {
		return err
	}
	bytes -= spared.Bytes
	inodes -= spared.Inodes
	var freed space.Amount
	for _, margin := range []bool{true, false} {
		u, err := d.Usage()
		evict := goal(u, space.Amount{Bytes: bytes - freed.Bytes, Inodes: inodes - freed.Inodes}, margin)
		if err != nil || evict == (space.Amount{}) {
			return err
		}
		if freed, err = s.sweepOutput(d, 0, evict, margin); err != nil {
			return err
		}
	}
	if freed == (space.Amount{}) {
		d.policy = policy{s.Now(), s.Now().Sub(began)}
	}
	return nil
}

// freeSpares deletes the spares if anything would have to be evicted, and returns what that has freed.
func (s *Sweeper) freeSpares(d sweptDisk, lack space.Amount) (space.Amount, error) {
	before, err := d.Usage()
	if err != nil || goal(before, lack, true) == (space.Amount{}) || !s.clearSpares() {
		return space.Amount{}, err
	}
	after, err := d.Usage()
	return space.Amount{Bytes: max(0, after.Free.Bytes-before.Free.Bytes), Inodes: max(0, after.Free.Inodes-before.Free.Inodes)}, err
}

func (s *Sweeper) clearSpares() bool { return s.ClearSpares != nil && s.ClearSpares() }

// Delete deletes the outputs of the ended attempts that match, whatever their expiry.
func (s *Sweeper) Delete(match func(core.Fence) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	outputs, known, err := s.Disk.Outputs()
	if !known || err != nil {
		return err
	}
	s.data.kept.Store(total(slices.DeleteFunc(outputs, func(o history.Output) bool {
		if !match(o.Fence) {
			return false
		}
		failed := s.Disk.Drop(o.Fence)
		err = cmp.Or(err, failed)
		return failed == nil
	})))
	return err
}

// Sweep deletes what has expired, then output and last records beyond their room. Unless it is
// urgent or the disk is short, it leaves the output alone for a while after a long sweep.
func (s *Sweeper) Sweep(urgent bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	view, err := s.View()
	if err != nil {
		return err
	}
	spared, err := s.spared(view)
	if err != nil {
		return err
	}
	if err := s.Records.Expire(view.Now, view.Applied, spared); err != nil {
		return err
	}
	summary, err := s.Records.Summary()
	if err != nil {
		return err
	}
	u, err := s.Disk.Usage()
	if err != nil {
		return err
	}
	room := s.data.lastKept().room(u, summary.Bytes)
	err = s.sweepIfDue(s.dataDisk(), view, summary.Bytes, urgent)
	if s.hasWorkDisk() {
		err = cmp.Or(err, s.sweepIfDue(s.workDisk(), view, 0, urgent))
	} else {
		s.work.kept.Store(nil)
	}
	recordsRoom := min(u.Share().Bytes, max(leastHistory, room.Bytes))
	dropped, failed := s.Records.Shrink(recordsRoom, s.Now().UnixNano(), spared)
	s.tellDropped(s.dataDisk(), "records", dropped)
	return cmp.Or(err, failed)
}

// spared returns the tasks that the usual rules do not apply to.
func (s *Sweeper) spared(view tasks.RetentionView) (history.Spared, error) {
	if err := s.Records.Settle(); err != nil {
		return nil, err
	}
	return s.Records.Spared(view.Schedules, view.Records)
}

// sweepIfDue sweeps the outputs on a disk that also holds records of the given size, if the disk is short or
// something may have expired.
func (s *Sweeper) sweepIfDue(d sweptDisk, view tasks.RetentionView, records int64, urgent bool) error {
	u, err := d.Usage()
	if err != nil {
		return err
	}
	kept := d.lastKept()
	room := kept.room(u, records)
	short := kept.Own.Bytes > max(0, room.Bytes-records) || kept.Own.Inodes > room.Inodes
	changed := view.Applied != d.applied || view.Now > d.next
	if began := s.Now(); short || changed && (urgent || !began.Before(d.rested)) {
		_, err = s.sweepOutput(d, records, space.Amount{}, false)
		d.rested = s.Now().Add(sweepRest * s.Now().Sub(began))
	}
	return err
}

// sweepOutput deletes the outputs that have expired, and those beyond the room that a history of
// that size leaves them. If evict is not zero, it frees that much instead, or nothing. Margin says
// that evict is more than is needed.
func (s *Sweeper) sweepOutput(d sweptDisk, records int64, evict space.Amount, margin bool) (freed space.Amount, err error) {
	outputs, known, err := d.Outputs()
	if !known || err != nil {
		return freed, err
	}
	u, err := d.Usage()
	if err != nil {
		return freed, err
	}
	view, err := s.View()
	if err != nil {
		return freed, err
	}
	used := total(outputs)
	room := used.room(u, records)
	isOver := used.Own.Bytes > max(0, room.Bytes-records) || used.Own.Inodes > room.Inodes
	if isOver && s.clearSpares() {
		u, err = d.Usage()
		if err != nil {
			return freed, err
		}
		room = used.room(u, records)
	}
	spared, err := s.spared(view)
	if err != nil {
		return freed, err
	}
	sweep := history.Sweep{
		Outputs: outputs, Records: view.Records, Applied: view.Applied, Last: spared,
		Now: view.Now, Keep: s.Keep, Bytes: max(0, room.Bytes-records), Inodes: room.Inodes, KeepLast: margin,
	}
	if evict != (space.Amount{}) {
		sweep.Urgent, sweep.Bytes, sweep.Inodes = true, used.Bytes-evict.Bytes, used.Inodes-evict.Inodes
	}
	if sweep.Urgent || used.Own.Bytes > sweep.Bytes || used.Own.Inodes > sweep.Inodes {
		done := s.appraise(outputs, sweep.Urgent)
		defer done()
	}
	verdict, err := s.Records.Judge(sweep)
	if err != nil {
		return freed, err
	}
	kept := total(verdict.Kept)
	d.applied, d.next = view.Applied, verdict.Next
	d.kept.Store(kept)
	return space.Amount{Bytes: used.Bytes - kept.Bytes, Inodes: used.Inodes - kept.Inodes}, s.carryOut(d, verdict)
}

// appraise finds out the worth of the originals that should have copies, and with all also that of the copies.
// See Replicas.Worth for done.
func (s *Sweeper) appraise(outputs []history.Output, all bool) (done func()) {
	var indexes []int
	var fences []uint64
	for i, o := range outputs {
		if o.Worth == copies.Last && (all || !o.Copy) {
			indexes, fences = append(indexes, i), append(fences, uint64(o.Fence))
		}
	}
	if len(fences) == 0 {
		return func() {}
	}
	worths, done := s.Replicas.Worth(fences)
	for n, worth := range worths {
		outputs[indexes[n]].Worth = worth
	}
	return done
}

func (s *Sweeper) carryOut(d sweptDisk, v history.Verdict) (err error) {
	for _, o := range slices.Concat(v.Expired, v.Early) {
		err = cmp.Or(err, d.Drop(o.Fence)) // the others go nevertheless
	}
	dropped := map[string]int64{}
	for _, o := range v.Early {
		dropped[o.Job()]++
		if o.Worth != copies.Plain {
			s.Replicas.DroppedEarly()
		}
	}
	s.tellDropped(d, "outputs", dropped)
	return cmp.Or(err, s.Records.NoteDropped(s.Now().UnixNano(), v.Early))
}

// tellDropped logs a warning about evictions, which are counted by job.
func (s *Sweeper) tellDropped(d sweptDisk, what string, byJob map[string]int64) {
	if len(byJob) == 0 {
		return
	}
	var all int64
	for _, n := range byJob {
		all += n
	}
	most := slices.MaxFunc(slices.Sorted(maps.Keys(byJob)), func(a, b string) int { return cmp.Compare(byJob[a], byJob[b]) })
	s.Log(true, fmt.Sprintf("the disk of %s is short of room: this node has deleted %d %s before their time, %d of them of %s", d.name, all, what, byJob[most], most))
}

func total(outputs []history.Output) *Kept {
	k := &Kept{Count: int64(len(outputs))}
	for _, o := range outputs {
		k.Bytes, k.Inodes, k.Since = k.Bytes+o.Bytes, k.Inodes+o.Inodes, min(o.Written, cmp.Or(k.Since, o.Written))
		if !o.Copy {
			k.Own = space.Amount{Bytes: k.Own.Bytes + o.Bytes, Inodes: k.Own.Inodes + o.Inodes}
		}
	}
	return k
}
