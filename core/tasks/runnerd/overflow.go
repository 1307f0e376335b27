package runnerd

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// The output of hb exec stays in memory until the disk has taken it, so that df and dmesg work on a machine
// whose disk is full or hangs.
const (
	// maxOverflow limits that for one attempt, in bytes.
	maxOverflow = 4 << 20
	// maxOverflows limits it for all attempts that have ended, and maxInMemory limits their number.
	maxOverflows = 16 << 20
	maxInMemory  = 256
	// flushPatience is how long the result of a command waits for one write of its output.
	flushPatience = 3 * time.Second
)

var errDiskHangs = errors.New("the disk does not answer")

// writeBehind makes the spool write its files in the background.
func (s *spool) writeBehind() { s.disk = newSpool(s.path) }

// buffer keeps a record in memory. If that is full, it waits for a disk that is only slow. The caller
// holds s.mu.
func (s *spool) buffer(record []byte) error {
	fits := func() bool { return len(s.overflow)+len(record) <= maxOverflow }
	s.awaitFlush(core.ExecPatience, fits)
	if !fits() || s.failed != nil {
		return cmp.Or(s.diskErr, errDiskHangs)
	}
	s.overflow = append(s.overflow, record...)
	if s.diskErr == nil {
		s.startFlushing()
	}
	return nil
}

func (s *spool) startFlushing() {
	if !s.flushing {
		s.flushing = true
		go s.flush()
	}
}

// finishFlushing waits until the files of an ended spool are closed, unless the disk hangs. The caller
// holds s.mu.
func (s *spool) finishFlushing() {
	s.startFlushing()
	s.awaitFlush(flushPatience, func() bool { return false })
}

// awaitFlush waits until enough reports true, flush has returned, or nothing has happened for patience.
// It releases s.mu meanwhile.
func (s *spool) awaitFlush(patience time.Duration, enough func() bool) {
	for stalled := false; s.flushing && !enough() && !stalled; {
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-time.After(patience):
			stalled = true
		}
		s.mu.Lock()
	}
}

// flush moves records from memory to the disk. It never holds s.mu while it uses the disk.
func (s *spool) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.overflow) > 0 && s.diskErr == nil {
		length := binary.BigEndian.Uint32(s.overflow) & (1<<24 - 1)
		record := s.overflow[:spoolHeader+length]
		s.mu.Unlock()
		s.disk.writeRecord(record[0], record[spoolHeader:])
		s.mu.Lock()
		s.dropped = s.disk.dropped
		s.diskErr = s.disk.failed
		if s.diskErr == nil {
			s.overflow = s.overflow[len(record):]
		}
		s.wake()
	}
	if len(s.overflow) == 0 {
		s.overflow = nil // frees the array
	}
	if s.ended {
		s.mu.Unlock()
		_, _ = s.disk.end() // the loop has copied both results
		s.mu.Lock()
	}
	s.flushing = false
	s.wake()
}

// overflowed returns the records that are in memory, and the place of the first.
func (s *spool) overflowed() (start int64, records []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size - int64(len(s.overflow)), s.overflow
}

// inMemory returns how many bytes of the spool are in memory.
func (s *spool) inMemory() int {
	_, records := s.overflowed()
	return len(records)
}

// readOverflow fills out with the first records, of about limit bytes.
func readOverflow(out *wire.RunnerOutput, records []byte, limit int, ended bool) {
	n, err := wholeRecords(records, limit)
	if err != nil {
		out.Error = err.Error()
	}
	out.Data, out.Eof = records[:n], ended && n == len(records)
}

// keepOverflow remembers an attempt that has ended, if it has output in memory. The oldest make room.
func (r *runner) keepOverflow(a *attempt) {
	if a == nil || a.spool.inMemory() == 0 {
		return
	}
	r.inMemory = append(r.inMemory, a)
	total := 0
	for _, kept := range r.inMemory {
		total += kept.spool.inMemory()
	}
	for total > maxOverflows || len(r.inMemory) > maxInMemory {
		total -= r.inMemory[0].spool.inMemory()
		r.inMemory = slices.Delete(r.inMemory, 0, 1)
	}
}

// withSpool returns the attempt with this fence if it runs or has output in memory, and otherwise nil.
func (r *runner) withSpool(f core.Fence) *attempt {
	for _, a := range r.inMemory {
		if a.fence == f {
			return a
		}
	}
	return r.attempts[f]
}
