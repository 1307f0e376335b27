package spool

import (
	"errors"
	"time"

	"hb/core"
	"hb/core/wire"
)

// The output of hb exec stays in memory until the disk has taken it, so that df and dmesg work on a machine
// whose disk is full or hangs. If a disk takes no more, the memory keeps the newest output, for hb exec and
// for any task that has an audience. So their readers lose nothing, and the task never waits for room.
const (
	// maxOverflow limits that for one attempt, in bytes.
	maxOverflow = 4 << 20
	// flushPatience is how long the result of a command waits for one write of its output.
	flushPatience = 3 * time.Second
)

// ErrDiskHangs means that a write has taken too long.
var ErrDiskHangs = errors.New("the disk does not answer")

// writeBehind makes the spool write its files in the background.
func (s *Spool) writeBehind() {
	s.disk = newSpool(s.path)
	s.disk.audience = s.audience
	s.disk.isRoomy = s.isRoomy
}

// buffer keeps a record in memory. If that is full, it waits for a disk that is only slow. Without a
// disk it drops the oldest records, once the audience has read them. The caller holds s.mu.
func (s *Spool) buffer(record []byte) {
	fits := func() bool { return len(s.overflow)+len(record) <= maxOverflow }
	s.awaitFlush(core.ExecPatience, func() bool { return fits() || s.diskErr != nil })
	if !fits() && s.diskErr == nil {
		s.diskErr = ErrDiskHangs
	}
	for !fits() {
		oldest := headerSize + recordLength(s.overflow)
		place := s.overflowStart() + int64(oldest)
		// What was in the pipes when the process ended gets extra room.
		if s.audience.lacks(place) && len(s.overflow) < 2*maxOverflow {
			if !s.awaitReaders(place) {
				break
			}
			continue // the other stream may have written meanwhile
		}
		s.overflow = s.overflow[oldest:]
	}
	s.overflow = append(s.overflow, record...)
	s.count(record)
	if s.diskErr == nil {
		s.startFlushing()
	}
}

// overflowStart returns the place of the first record in memory. The caller holds s.mu.
func (s *Spool) overflowStart() int64 { return s.size - int64(len(s.overflow)) }

func (s *Spool) startFlushing() {
	if !s.flushing {
		s.flushing = true
		go s.flush()
	}
}

// finishFlushing waits until the files of an ended spool are closed, unless the disk hangs. The caller
// holds s.mu.
func (s *Spool) finishFlushing() {
	s.startFlushing()
	s.awaitFlush(flushPatience, func() bool { return false })
}

// awaitFlush waits until enough reports true, flush has returned, or nothing has happened for patience.
// It releases s.mu meanwhile.
func (s *Spool) awaitFlush(patience time.Duration, enough func() bool) {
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
func (s *Spool) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.overflow) > 0 && s.diskErr == nil {
		record := s.overflow[:headerSize+recordLength(s.overflow)]
		s.mu.Unlock()
		s.disk.mu.Lock()
		err := s.disk.store(record)
		s.disk.mu.Unlock()
		s.mu.Lock()
		if s.diskErr != nil {
			break // the write has hung for too long, and the record may have left the memory
		}
		s.dropped = s.disk.dropped
		s.surplus = s.disk.surplus
		s.diskErr = err
		if err == nil {
			s.stored += int64(len(record))
			s.overflow = s.overflow[len(record):]
		}
		s.wake()
	}
	if len(s.overflow) == 0 {
		s.overflow = nil // frees the array
	}
	if s.ended {
		s.mu.Unlock()
		_, _ = s.disk.End() // the loop has copied both results
		s.mu.Lock()
	}
	s.flushing = false
	s.wake()
}

// InMemory returns how many bytes of the spool are in memory.
func (s *Spool) InMemory() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.overflow)
}

// readOverflow fills out with about limit bytes of the records in memory, from a place on, and returns
// true. If that place is on the disk, it returns false, and the place at which the disk's records end.
func (s *Spool) readOverflow(out *wire.RunnerOutput, from int64, limit int) (stored int64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from < s.stored {
		return s.stored, false
	}
	records := s.overflow
	if start := s.overflowStart(); from >= start {
		records = records[from-start:]
	} else {
		out.Skipped = uint64(start - from)
		out.At = uint64(s.bytes - outputIn(records))
	}
	n, err := wholeRecords(records, limit)
	if err != nil {
		out.Error = err.Error()
	}
	out.Data = records[:n]
	out.Eof = s.ended && n == len(records)
	return s.stored, true
}

// outputIn returns how many bytes of output whole records have.
func outputIn(records []byte) (n int64) {
	for len(records) > 0 {
		length := recordLength(records)
		n += int64(length)
		records = records[headerSize+length:]
	}
	return n
}
