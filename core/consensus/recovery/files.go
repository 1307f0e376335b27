package recovery

import (
	"bufio"
	"errors"
	"io"
	"maps"
	"math"
	"slices"

	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/text/textfile"
	"hb/core/wire"
)

// MaxSnapshot bounds a snapshot without its files of tasks. A larger ledger would fit into no
// member's memory.
const MaxSnapshot = 1 << 30

// Files describes the files and lines in a snapshot.
type Files struct {
	Bytes int64
	// Schedules and Tasks lack some of theirs. Tasks are open, and listed by ID.
	Schedules, Tasks []string
	// Source is the snapshot's file. Restore needs it if there are files.
	Source io.ReaderAt

	have    map[blobs.ID]int64
	missing []blobs.ID
}

// Read is like Inspect for a snapshot that may have files of tasks. It checks them, but does not
// hold them in memory. It returns an error of r as it is.
func Read(where string, r io.Reader) (*Snapshot, error) {
	all := &io.LimitedReader{R: r, N: math.MaxInt64} // counts the bytes
	in := bufio.NewReader(all)
	have, err := blobs.ReadArchive(in, nil)
	if errors.Is(err, wire.ErrMalformed) {
		return nil, malformed(where, err)
	} else if err != nil {
		return nil, err
	}
	// A pipe or device may never end, so the rest is read only if it starts like a snapshot.
	file, err := in.Peek(in.Size())
	if wire.BeginsAsSnapshot(file) && err == nil {
		file, err = textfile.ReadFrom(in, MaxSnapshot)
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	s, err := Inspect(where, file)
	if err == nil {
		s.Size, s.Files = math.MaxInt64-all.N, filesOf(s.Ledger, have)
	}
	return s, err
}

// filesOf compares the blobs in a snapshot with those that its ledger needs.
func filesOf(l *ledger.State, have map[blobs.ID]int64) Files {
	f := Files{have: have}
	for _, size := range have {
		f.Bytes += size
	}
	lacks := func(spec *wire.Spec) (lacks bool) {
		for key := range ledger.BlobsOf(spec) {
			var id blobs.ID
			copy(id[:], key)
			if _, ok := have[id]; !ok {
				f.missing, lacks = append(f.missing, id), true
			}
		}
		return lacks
	}
	for _, sc := range l.Schedules() {
		if lacks(sc.Spec) {
			f.Schedules = append(f.Schedules, sc.Name)
		}
	}
	for _, t := range l.OpenTasks() {
		if lacks(t.Spec) {
			f.Tasks = append(f.Tasks, ledger.Name(t))
		}
	}
	return f
}

// lacks describes what is missing.
func (f Files) lacks() (parts []string) {
	if len(f.Schedules) > 0 {
		parts = append(parts, "the files or lines of these schedules: "+shortList(f.Schedules))
	}
	if len(f.Tasks) > 0 {
		parts = append(parts, "the files or lines of these open tasks: "+shortList(f.Tasks))
	}
	return parts
}

// lacksAnyOf reports whether other has a blob that is missing in f.
func (f Files) lacksAnyOf(other Files) bool {
	return slices.ContainsFunc(f.missing, func(id blobs.ID) bool {
		_, ok := other.have[id]
		return ok
	})
}

// restore puts the blobs into the store in dir.
func (f Files) restore(dir string) error {
	if len(f.have) == 0 {
		return nil
	}
	stored, err := blobs.ReadArchive(bufio.NewReader(io.NewSectionReader(f.Source, 0, math.MaxInt64)), blobs.Open(dir))
	if err == nil && !maps.Equal(stored, f.have) {
		return errors.New("the snapshot has changed since it was read")
	}
	return err
}
