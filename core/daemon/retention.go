package daemon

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
	"hb/core/files/space"
	"hb/core/node/tasks"
	"hb/core/tasks/runnerd"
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

var errStopping = errors.New("the node is stopping")

// A sweeper deletes the records, output and directories of tasks when they expire, and earlier
// when they take too much of the disk.
type sweeper struct {
	dataDir string
	keep    time.Duration // [output] keep
	records *history.Tasks
	live    *attempts
	view    func() (tasks.RetentionView, error)
	usage   func(dir string) (space.Usage, error)
	log     func(warn bool, text string)
	urge    chan struct{}   // asks for a sweep of the output now
	printed <-chan struct{} // tells that an attempt with output has ended
	kept    atomic.Pointer[keptOutput]

	mu           sync.Mutex // held during a sweep
	output       *runnerd.Output
	applied      uint64    // of the ledger at the last sweep
	next         int64     // when an output expires next, in Unix nanoseconds
	rested       time.Time // when the next sweep may begin
	futile       time.Time // until when makeRoom does not try again
	reserveRetry time.Time // keepReserve does nothing before this
}

// keptOutput is what the last sweep has left.
type keptOutput struct {
	count, bytes, inodes int64
	since                int64 // when the oldest was written, in Unix nanoseconds
}

func (d *daemon) newSweeper(dataDir string, keep time.Duration) *sweeper {
	s := &sweeper{
		dataDir: dataDir, keep: keep, records: d.records, live: &d.tasks.live, usage: space.Of, log: d.logger.line,
		view: func() (tasks.RetentionView, error) { return d.retention(d.ctx) }, output: runnerd.OutputOf(dataDir), urge: make(chan struct{}, 1),
		printed: d.tasks.printed,
	}
	s.kept.Store(&keptOutput{})
	return s
}

func (d *daemon) retention(ctx context.Context) (tasks.RetentionView, error) {
	reply := <-d.Ask(ctx, tasks.GetRetention{})
	if view, ok := reply.Body.(tasks.RetentionView); ok {
		return view, nil
	}
	return tasks.RetentionView{}, errStopping
}

// keptBlobs returns the blobs of the tasks that have ended and not expired.
func (d *daemon) keptBlobs() (map[string]bool, error) {
	view, err := d.retention(d.ctx)
	if err != nil {
		return nil, err
	}
	kept := map[string]bool{}
	note := func(id []byte) { kept[string(id)] = true }
	view.Records.EndedBlobs(note)
	return kept, d.records.Blobs(note)
}

// run sweeps until quit is closed.
func (s *sweeper) run(quit <-chan struct{}) {
	said := ""
	due := time.After(2 * time.Second) // the first waits until the log is applied
	for {
		var err error
		select {
		case <-due:
			err, due = s.sweep(), time.After(sweepEvery)
		case <-s.urge:
			s.mu.Lock()
			s.rested = time.Time{}
			s.mu.Unlock()
			err = s.sweep()
		case <-s.printed:
		case <-quit:
			return
		}
		if err = cmp.Or(err, s.keepReserve()); err != nil && !errors.Is(err, errStopping) && err.Error() != said {
			said = err.Error()
			s.log(true, "this node cannot delete old results of tasks: "+said)
		}
	}
}

// soon asks for a sweep, and does not wait for it.
func (s *sweeper) soon() {
	select {
	case s.urge <- struct{}{}:
	default:
	}
}

// makeRoom evicts output until the given bytes and inodes are freed. If less than that
// can be evicted, it evicts nothing.
func (s *sweeper) makeRoom(bytes, inodes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	began, before := time.Now(), s.kept.Load()
	if began.Before(s.futile) {
		return nil
	}
	summary, err := s.records.Summary()
	if err == nil {
		err = s.sweepOutput(summary.Bytes, max(0, bytes), max(0, inodes))
	}
	if *s.kept.Load() == *before {
		s.futile = time.Now().Add(min(sweepRest*time.Since(began), time.Second))
	}
	return err
}

// keepReserve evicts output of any age if less than the log's reserve is free. It tries to
// free twice the reserve, then the reserve alone. If neither is possible, it evicts nothing.
func (s *sweeper) keepReserve() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	began := time.Now()
	if began.Before(s.reserveRetry) {
		return nil
	}
	for times := int64(2); ; times-- {
		u, err := s.usage(s.dataDir)
		if err != nil {
			return err
		}
		if u.Check(space.Amount{}) == nil {
			return nil
		}
		if times == 0 {
			s.reserveRetry = time.Now().Add(min(sweepRest*time.Since(began), sweepEvery))
			return nil
		}
		reserve := u.Reserve()
		if err := s.sweepOutput(0, max(0, times*reserve.Bytes-u.Free.Bytes), max(0, times*reserve.Inodes-u.Free.Inodes)); err != nil {
			return err
		}
	}
}

// room returns how many bytes and inodes results may use, given their current use.
func (s *sweeper) room(bytes, inodes int64) (int64, int64, error) {
	u, err := s.usage(s.dataDir)
	room := u.Room(space.Amount{Bytes: bytes, Inodes: inodes})
	return room.Bytes, room.Inodes, err
}

func (s *sweeper) leastRecords() int64 {
	u, _ := s.usage(s.dataDir) // after an error there is no limit
	return min(leastHistory, u.Share().Bytes)
}

// sweep deletes what has expired, then output and last records beyond their room.
func (s *sweeper) sweep() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	view, err := s.view()
	if err != nil {
		return err
	}
	if err := s.records.Expire(view.Now); err != nil {
		return err
	}
	summary, err := s.records.Summary()
	if err != nil {
		return err
	}
	kept := s.kept.Load()
	roomBytes, roomInodes, err := s.room(kept.bytes+summary.Bytes, kept.inodes)
	if err != nil {
		return err
	}
	short := kept.bytes > max(0, roomBytes-summary.Bytes) || kept.inodes > roomInodes
	if changed := view.Applied != s.applied || view.Now > s.next; short || changed && time.Now().After(s.rested) {
		began := time.Now()
		err = s.sweepOutput(summary.Bytes, 0, 0)
		s.rested = time.Now().Add(sweepRest * time.Since(began))
	}
	dropped, failed := s.records.Shrink(max(s.leastRecords(), roomBytes), time.Now().UnixNano(), history.LastRunsOf(view.Schedules))
	s.tellDropped("records", dropped)
	return cmp.Or(err, failed)
}

// sweepOutput is the part of sweep that lists the outputs. records is the size of the history.
func (s *sweeper) sweepOutput(records, freeBytes, freeInodes int64) error {
	fences, known := s.live.fences()
	if !known {
		return nil // what an earlier run of this node has left may still run
	}
	left, err := s.output.List(func(f core.Fence) bool { return slices.Contains(fences, f) })
	if err != nil {
		return err
	}
	outputs := make([]history.Output, len(left))
	for i, l := range left {
		outputs[i] = history.Output{Fence: l.Fence, Bytes: l.Bytes, Inodes: l.Inodes, Written: l.Written, Failed: l.Failed}
	}
	used := total(outputs)
	bytes, inodes, err := s.room(used.bytes+records, used.inodes)
	if err != nil {
		return err
	}
	view, err := s.view()
	if err != nil {
		return err
	}
	sweep := history.Sweep{
		Outputs: outputs, Records: view.Records, Applied: view.Applied, Last: history.LastRunsOf(view.Schedules),
		Now: view.Now, Keep: s.keep, Bytes: max(0, bytes-records), Inodes: inodes,
	}
	if freeBytes+freeInodes > 0 {
		sweep.Urgent, sweep.Bytes, sweep.Inodes = true, used.bytes-freeBytes, used.inodes-freeInodes
	}
	verdict, err := s.records.Judge(sweep)
	if err != nil {
		return err
	}
	s.applied, s.next = view.Applied, verdict.Next
	s.kept.Store(total(verdict.Kept))
	return s.carryOut(verdict)
}

func (s *sweeper) carryOut(v history.Verdict) (err error) {
	for _, o := range slices.Concat(v.Expired, v.Early) {
		err = cmp.Or(err, s.output.Drop(o.Fence)) // the others go nevertheless
	}
	dropped := map[string]int64{}
	for _, o := range v.Early {
		dropped[o.Job()]++
	}
	s.tellDropped("outputs", dropped)
	return cmp.Or(err, s.records.NoteDropped(time.Now().UnixNano(), v.Early))
}

// tellDropped logs a warning about evictions, which are counted by job.
func (s *sweeper) tellDropped(what string, byJob map[string]int64) {
	if len(byJob) == 0 {
		return
	}
	var all int64
	for _, n := range byJob {
		all += n
	}
	most := slices.MaxFunc(slices.Sorted(maps.Keys(byJob)), func(a, b string) int { return cmp.Compare(byJob[a], byJob[b]) })
	s.log(true, fmt.Sprintf("the disk of the data directory is short of room: this node has deleted %d %s before their time, %d of them of %s", all, what, byJob[most], most))
}

func total(outputs []history.Output) *keptOutput {
	k := &keptOutput{count: int64(len(outputs))}
	for _, o := range outputs {
		k.bytes, k.inodes, k.since = k.bytes+o.Bytes, k.inodes+o.Inodes, min(o.Written, cmp.Or(k.since, o.Written))
	}
	return k
}
