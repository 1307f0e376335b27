package taskfiles

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
)

// WriteFiles implements control.Replicas.
func (m *Manager) WriteFiles(ctx context.Context, w io.Writer, v *ledger.Version) error {
	ofSchedules, ofTasks := v.Blobs()
	return m.writeArchive(ctx, w, ofSchedules, ofTasks, blobs.MaxBackedUp)
}

// writeArchive writes all blobs of schedules, and as many of tasks as fit into room. The sizes in
// the maps are what submitters have claimed, so only the real ones use up the room.
func (m *Manager) writeArchive(ctx context.Context, w io.Writer, ofSchedules, ofTasks map[string]uint64, room int64) error {
	archive := blobs.NewArchiveWriter(w, m.store)
	for _, id := range bySize(sizesOf(ofSchedules)) {
		if _, err := m.addFile(ctx, archive, id, blobs.MaxSize); err != nil {
			return err
		}
	}
	sizes := sizesOf(ofTasks)
	for _, id := range bySize(sizes) {
		if sizes[id] > room {
			break
		}
		size, err := m.addFile(ctx, archive, id, room)
		if err != nil {
			return err
		}
		room -= size
	}
	return archive.Close()
}

func sizesOf(all map[string]uint64) map[blobs.ID]int64 {
	sizes := map[blobs.ID]int64{}
	for id, size := range all {
		if len(id) == len(blobs.ID{}) {
			sizes[blobs.ID([]byte(id))] = int64(min(size, blobs.MaxSize))
		}
	}
	return sizes
}

// addFile adds a blob of at most limit bytes to an archive, and returns its size. It leaves out
// a blob that it cannot get; the reader of the snapshot reports that.
func (m *Manager) addFile(ctx context.Context, archive *blobs.ArchiveWriter, id blobs.ID, limit int64) (int64, error) {
	defer m.store.Hold(id)()
	if err := m.fetch(ctx, id); err != nil {
		m.o.Warn(fmt.Sprintf("a snapshot lacks the files %v: %v", id, err))
		return 0, ctx.Err()
	}
	if size, _ := m.store.Size(id); size <= limit {
		return size, archive.Add(id)
	}
	return 0, nil
}

// bySize returns the IDs of some blobs, the smallest first.
func bySize(sizes map[blobs.ID]int64) []blobs.ID {
	return slices.SortedFunc(maps.Keys(sizes), func(a, b blobs.ID) int {
		return cmp.Or(cmp.Compare(sizes[a], sizes[b]), slices.Compare(a[:], b[:]))
	})
}
