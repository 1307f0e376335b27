package spool

import (
	"errors"
	"io/fs"

	"hb/core"
	"hb/core/wire"
)

// ErrNotKept means that the attempt has not begun, or that its output was deleted.
var ErrNotKept = errors.New("its output is not kept here")

// Read fills out with the records that q asks for. If there are none yet, it waits for up to
// ReadWait, or until quit is closed.
func (s *Spool) Read(out *wire.RunnerOutput, q *wire.RunnerRead, quit <-chan struct{}) error {
	from := int64(q.GetFrom())
	size, ended := s.await(from, quit)
	if size <= from {
		out.Eof = ended
		return nil
	}
	var err error
	if stored, inMemory := s.readOverflow(out, from, int(q.GetMaxBytes())); !inMemory {
		err = readFiles(s.path, out, q, min(size, stored))
		out.Eof = out.Eof && ended && stored >= size
	}
	out.CaughtUp = !ended && from+int64(out.Skipped)+int64(len(out.Data)) >= size
	return err
}

// ReadEnded fills out with the records that q asks for, from the files of an attempt that has ended.
func ReadEnded(dataDir string, out *wire.RunnerOutput, q *wire.RunnerRead) error {
	return readFiles(Path(dataDir, core.Fence(q.GetFence())), out, q, -1)
}

// readFiles answers q from the first size bytes of a spool, or from all of them if size is negative.
func readFiles(path string, out *wire.RunnerOutput, q *wire.RunnerRead, size int64) error {
	p, err := readSpool(path, int64(q.GetFrom()), size, int(q.GetMaxBytes()))
	out.Data = p.data
	out.Skipped = uint64(p.skipped)
	out.At = uint64(p.at)
	out.Eof = p.eof
	if errors.Is(err, fs.ErrNotExist) {
		return ErrNotKept
	}
	return err
}

// A File is one file of an attempt's output. It holds whole records, unless a crash has cut off its end.
type File struct {
	Path  string
	Start int64 // the offset in the spool of its first record
	At    int64 // how many bytes the attempt had printed before that
	// Shortened says that the file has lost its end, as in a power cut.
	Shortened bool
}

// Files returns the files with the output of an attempt that has ended, in order. There are
// none if it has printed nothing. It fails if one of them is damaged.
func Files(dataDir string, f core.Fence) ([]File, error) {
	path := Path(dataDir, f)
	segments, err := segmentsOf(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var files []File
	for _, s := range segments {
		end, err := endOf(path, s)
		if err != nil {
			return nil, err
		}
		if err := verify(s.path(path), end-s.start); err != nil {
			return nil, err
		}
		files = append(files, File{s.path(path), s.start, s.at, isShortened(s.path(path), end-s.start)})
	}
	return files, nil
}

// WholeRecords returns the whole records with which a piece of a spool begins.
func WholeRecords(data []byte) ([]byte, error) {
	n, err := wholeRecords(data, len(data))
	return data[:n], err
}
