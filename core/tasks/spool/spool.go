package spool

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hb/core"
	"hb/core/files/space"
	"hb/core/wire"
)

const (
	headerSize = 4
	// MaxRecord is the largest number of bytes of output that one record holds.
	MaxRecord = 32 << 10
	// maxOldRecord is the longest record that is read. Up to hb 0.6, a note that named a line
	// of a list was one record, however long.
	maxOldRecord = 256 << 10
	// firstPart and lastPart are kept of every output, 64 MiB together, and more as far as
	// the disk has room. The last part is lastSegments whole segments and the one that grows.
	firstPart    = 32 << 20
	lastSegments = 7
	manySegments = 64
	lastPart     = 32 << 20
	// checkEvery is the number of bytes written between checks for free disk space.
	checkEvery = 64 << 10
	// alwaysStored is how many bytes are written even if only the log's reserve is left on the disk.
	alwaysStored = 4 << 10
	// ReadWait is how long a reader waits for output that is not there yet.
	ReadWait = 500 * time.Millisecond
)

// A Spool is the output of a running attempt. Its two writers and its readers share it.
type Spool struct {
	path           string
	first, segment int64 // how long the first part, and a segment, may be at least
	// room is how many bytes behind the first part may be kept, if there are so many now.
	room func(now int64) int64
	// isRoomy, unless nil, reports whether the disk can keep more than that for a reader who comes late.
	isRoomy  func() bool
	audience *audience // for whom the task is held back; nil: for nobody

	printed atomic.Uint64 // bytes of output, including those that were not kept

	mu       sync.Mutex
	file     *os.File
	sum      uint32 // of the file
	start    int64  // the place at which the file begins
	size     int64  // the place at which the next record begins
	bytes    int64  // of output in the records before it
	checkAt  int64  // the size at which the disk is looked at again
	segments []segment
	dropped  bool // something is missing
	ended    bool
	changed  chan struct{} // closed at the next change
	// surplus is the place before which output is kept only because a reader lacks it, or 0.
	surplus int64

	// See overflow.go for these.
	disk     *Spool // writes the files in the place of this spool, for hb exec
	stored   int64  // the place at which the records on the disk end
	overflow []byte // the newest records that are not on the disk
	flushing bool   // a goroutine is moving them to the disk
	diskErr  error  // why the disk takes no more
}

// Dir returns the directory of all spools.
func Dir(dataDir string) string { return filepath.Join(dataDir, "spool") }

// Path returns the path of the first file of an attempt's spool. That file does not exist if the attempt
// has printed nothing.
func Path(dataDir string, f core.Fence) string { return filepath.Join(Dir(dataDir), f.String()) }

// newSpool returns a spool that has no file yet.
func newSpool(path string) *Spool {
	s := &Spool{path: path, first: firstPart, segment: lastPart / (lastSegments + 1), changed: make(chan struct{})}
	s.room = func(now int64) int64 { return roomForOne(filepath.Dir(path), now) }
	return s
}

// New returns the spool of an attempt.
func New(dataDir string, e *wire.RunnerExec) *Spool {
	s := newSpool(Path(dataDir, core.Fence(e.GetFence())))
	if e.GetNoTruncate() {
		s.audience = newAudience()
	}
	if e.GetLateReader() {
		s.isRoomy = func() bool { return isRoomy(Dir(dataDir)) }
	}
	if e.GetDetached() {
		s.writeBehind()
	}
	return s
}

// isRoomy reports whether more than a quarter of a file system is free. Older results are
// deleted only below a fifth, so output that is kept for a late reader displaces none.
func isRoomy(dir string) bool {
	u, err := space.Of(dir)
	return err == nil && u.Free.Bytes > u.Total.Bytes/4
}

// CreateFile creates or empties a file in the directory of the spools, and that directory if it is missing.
func CreateFile(path string) (*os.File, error) {
	const flags = os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	file, err := os.OpenFile(path, flags, 0o600)
	if !errors.Is(err, os.ErrNotExist) {
		return file, err
	}
	err = os.Mkdir(filepath.Dir(path), 0o700) // somebody has deleted it, or the disk was full
	if err != nil && !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	return os.OpenFile(path, flags, 0o600)
}

// Write appends output. When the disk is full, the rest is dropped or passes through memory: a
// task is not ended for its output.
func (s *Spool) Write(stream byte, data []byte) {
	s.printed.Add(uint64(len(data)))
	for len(data) > MaxRecord {
		s.writeRecord(stream, data[:MaxRecord])
		data = data[MaxRecord:]
	}
	s.writeRecord(stream, data)
}

// writeRecord appends one record of at most MaxRecord bytes.
func (s *Spool) writeRecord(stream byte, data []byte) {
	record := make([]byte, headerSize, headerSize+len(data))
	binary.BigEndian.PutUint32(record, uint32(len(data)))
	record[0] = stream
	record = append(record, data...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaitReaders(s.surplus)
	if s.disk == nil && s.diskErr == nil {
		s.diskErr = s.store(record)
		if s.diskErr == nil {
			s.wake()
			return
		}
	}
	if s.disk == nil && s.audience == nil {
		s.dropped = true
		return
	}
	s.buffer(record)
	s.wake()
}

// store writes a record to the disk. After an error, the disk takes no more. The caller holds s.mu.
func (s *Spool) store(record []byte) error {
	if err := s.put(record); err != nil {
		s.closeFile()
		return err
	}
	s.count(record)
	s.stored = s.size
	return nil
}

// count adds a record to the spool's size.
func (s *Spool) count(record []byte) {
	s.size += int64(len(record))
	s.bytes += int64(len(record) - headerSize)
}

// put writes a record behind the others.
func (s *Spool) put(record []byte) error {
	if s.file == nil { // most tasks print nothing, and need none
		file, err := CreateFile(s.path)
		if err != nil {
			return err
		}
		s.file = file
	}
	if err := s.makeRoom(int64(len(record))); err != nil {
		return err
	}
	if s.size+int64(len(record)) > max(s.checkAt, alwaysStored) {
		if space.Exhausted(s.path) {
			return &os.PathError{Op: "write", Path: s.file.Name(), Err: syscall.ENOSPC} // the rest is the log's
		}
		s.checkAt = s.size + checkEvery
	}
	_, err := s.file.WriteAt(record, s.size-s.start)
	if err != nil {
		_ = s.file.Truncate(s.size - s.start) // readers stop at s.size anyway
		return err
	}
	s.sum = crc32.Update(s.sum, castagnoli(), record)
	return nil
}

// fits reports whether the present file takes so many more bytes. Segments grow with the
// output, so that they stay few.
func (s *Spool) fits(more int64) bool {
	most := max(s.segment, s.size/manySegments)
	if s.start == 0 {
		most = s.first
	}
	return s.size-s.start+more <= most || s.size == s.start
}

// tooMuch reports whether the share of one attempt would be kept without the oldest segment,
// too, and not only its end.
func (s *Spool) tooMuch() bool {
	expectsReader := s.isRoomy != nil && !s.dropped && !s.audience.hasArrived()
	if expectsReader && s.isRoomy() {
		return false
	}
	return len(s.segments) > lastSegments && s.size-s.segments[1].start >= s.room(s.size-s.segments[0].start)
}

// makeRoom begins a segment when the present file is full, and drops the oldest
// ones beyond what is kept, unless somebody is to read them.
func (s *Spool) makeRoom(more int64) error {
	if s.fits(more) {
		return nil
	}
	s.surplus = 0
	for s.tooMuch() {
		if s.audience.lacks(s.segments[1].start) {
			s.surplus = s.segments[1].start
			break
		}
		s.dropped = true
		_ = os.Remove(s.segments[0].path(s.path))
		s.segments = s.segments[1:]
	}
	if err := os.MkdirAll(s.path+segmentsDir, 0o700); err != nil {
		return err
	}
	next := segment{start: s.size, at: s.bytes}
	file, err := CreateFile(next.path(s.path))
	if err != nil {
		return err
	}
	s.closeFile()
	s.file, s.start, s.sum = file, s.size, 0
	s.segments = append(s.segments, next)
	return nil
}

// End closes the spool for writing. It reports whether output was dropped, and the disk's error if
// that was the reason.
func (s *Spool) End() (truncated bool, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	if s.disk != nil {
		s.finishFlushing()
	}
	s.closeFile()
	s.wake()
	// The output of hb exec counts as kept for as long as the memory has all that the disk lacks.
	isKept := s.disk != nil && s.stored == s.overflowStart()
	if s.diskErr == nil || isKept {
		return s.dropped, nil
	}
	return true, s.diskErr
}

// Printed returns how many bytes the attempt has printed, including those that were not kept.
func (s *Spool) Printed() uint64 { return s.printed.Load() }

// Touch sets the time from which the output is kept.
func (s *Spool) Touch(now time.Time) {
	_ = os.Chtimes(s.path, now, now) // or else it counts from the last write
}

// MarkFailed records that the attempt has failed, so that its output is deleted later than others.
func (s *Spool) MarkFailed() {
	mark, err := CreateFile(s.path + FailedMark)
	if err == nil { // it is only a preference
		_ = mark.Close()
	}
}

// Empty reports whether nothing was written, and nothing lost.
func (s *Spool) Empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size == 0 && s.diskErr == nil
}

func (s *Spool) wake() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Spool) state() (size int64, ended bool, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size, s.ended, s.changed
}

// await waits until the spool is longer than from, has ended, or ReadWait has passed. It returns
// the place at which its records end.
func (s *Spool) await(from int64, quit <-chan struct{}) (size int64, ended bool) {
	late := time.NewTimer(ReadWait)
	defer late.Stop()
	for {
		size, ended, changed := s.state()
		if size > from || ended {
			return size, ended
		}
		select {
		case <-changed:
		case <-late.C:
			return size, ended
		case <-quit:
			return size, ended
		}
	}
}

// shareOfOne is the part of the results' share of the disk that one attempt may take: a quarter.
const shareOfOne = 4

// roomForOne returns how many bytes the output of one attempt may take after its first part, given
// how many it takes now.
func roomForOne(dir string, now int64) int64 {
	u, err := space.Of(dir)
	if err != nil {
		return 0
	}
	return min(u.Share().Bytes/shareOfOne, u.Room(space.Amount{Bytes: now}).Bytes)
}
