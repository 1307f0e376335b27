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
	"hb/core/wire"
)

// Files describes the files and lines in a snapshot.
type Files struct {
	Bytes int64
	// Schedules and Tasks lack some of theirs. Tasks are open, and listed by ID.
	Schedules, Tasks []string

	have    map[blobs.ID]int64
	missing []blobs.ID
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

// restore copies the blobs from the snapshot's file to the store in dir.
func (f Files) restore(source io.ReaderAt, dir string) error {
	if len(f.have) == 0 {
		return nil
	}
	stored, err := blobs.ReadArchive(bufio.NewReader(io.NewSectionReader(source, 0, math.MaxInt64)), blobs.Open(dir))
	if err == nil && !maps.Equal(stored, f.have) {
		return errors.New("the snapshot has changed since it was read")
	}
	return err
}
