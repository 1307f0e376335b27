package history

import (
	"bytes"
	"slices"
	"sync"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

const (
	// longList is the number of elements from which the index of a list is kept after its use.
	longList = 2000
	// maxListIndexes is how many are kept. One takes at most 3.2 MB.
	maxListIndexes = 2
)

// A listIndex holds the outlines of a task's elements, without their records. It never changes.
type listIndex struct {
	task    *wire.Task
	entries []listEntry
}

type listEntry struct {
	status string
	node   core.NodeID
	maxRSS int64
}

// listIndexes keeps the indexes of the long lists that were read last.
type listIndexes struct {
	mu   sync.Mutex // held while one is built, so that its readers share the work
	kept []listIndex
}

// Outlines calls visit for each element of a task, in order. The outlines read their records from
// the history, and are not safe for concurrent use.
func (h *Tasks) Outlines(id core.TaskID, visit func(ledger.Outline)) error {
	t, err := h.whole(id)
	if t == nil {
		return err
	}
	r := &elementReader{db: h.db, of: t}
	index, err := h.lists.get(r)
	if err != nil {
		return err
	}
	read := r.read
	for i, e := range index.entries {
		visit(ledger.Outline{Status: e.status, Node: e.node, MaxRSS: e.maxRSS}.Stored(read, i+1))
	}
	return nil
}

// get returns the index of the task that r reads.
func (l *listIndexes) get(r *elementReader) (listIndex, error) {
	if r.of.Elements < longList {
		return buildListIndex(r)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, index := range l.kept {
		// After a restore, a task may end a second time.
		if bytes.Equal(index.task.Id, r.of.Id) && index.task.EndedNanos == r.of.EndedNanos {
			return index, nil
		}
	}
	index, err := buildListIndex(r)
	if err == nil {
		l.kept = slices.Insert(l.kept[:min(len(l.kept), maxListIndexes-1)], 0, index)
	}
	return index, err
}

func buildListIndex(r *elementReader) (listIndex, error) {
	entries := make([]listEntry, r.of.Elements)
	for i := range entries {
		record, err := r.encoded(i + 1)
		if err != nil {
			return listIndex{}, err
		}
		o := ledger.ParseOutline(record)
		entries[i] = listEntry{o.Status, o.Node, o.MaxRSS}
	}
	return listIndex{r.of, entries}, nil
}
