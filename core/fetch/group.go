package fetch

import (
	"hb/core/files/replace"
	"hb/core/linux/platform"
)

const (
	// smallFile is the size up to which a sync costs more than writing the file.
	smallFile = 64 << 10
	// groupAfter is the count of small files at which a transfer starts to batch syncs. Short transfers never wait
	// for a batch.
	groupAfter = 64
	// maxBatch is the most files that are synced together.
	maxBatch = 512
	// descriptorShare divides the limit on open files to give the batch size. Two batches are open at a time, each
	// file may keep a directory open, and several transfers may run.
	descriptorShare = 64
)

// smallFiles lets the small files of a transfer share their syncs.
type smallFiles struct {
	seen   int
	group  *replace.Group // nil while files are synced singly
	device uint64         // of the group
	slots  chan struct{}  // limits the commits that wait for the group
}

// groupFor counts an arrival, and returns the group with which it is synced, or nil.
func (s *smallFiles) groupFor(a *arrival) *replace.Group {
	if a.file == nil || a.entry.Size() > smallFile {
		return nil
	}
	s.seen++
	if s.seen == groupAfter {
		size := min(platform.MaxOpenFiles()/descriptorShare, maxBatch)
		if size >= replace.MaxSyncs {
			s.group = replace.NewGroup(a.file, size)
			s.device = a.dir.device
			s.slots = make(chan struct{}, 2*size)
		}
	}
	if a.dir.device != s.device {
		return nil
	}
	return s.group
}
