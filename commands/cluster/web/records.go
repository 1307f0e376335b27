package web

import (
	"cmp"
	"context"
	"sync"
	"time"

	"hb/core"
	"hb/core/api"
)

const (
	// longList is the number of elements from which a task's record is kept between requests.
	longList = 2000
	// readShare limits the reading of such a record to one part in so many of the time.
	readShare = 10
	// maxRecordAge is how long after its reading a record may be shown.
	maxRecordAge = time.Minute
)

// records reads the records of tasks for all readers of the page. The node takes seconds for that of a
// long list, so readers share one request, and get the previous record while the next is read.
type records struct {
	read func(ctx context.Context, id string) (*api.Task, error)

	mu      sync.Mutex
	kept    map[string]*reading
	pending map[string]*reading
}

// A reading is one request for a record. Its other fields are valid once done is closed.
type reading struct {
	done    chan struct{}
	task    *api.Task
	err     error
	refresh time.Time // when the record is to be read again
}

func newRecords(read func(context.Context, string) (*api.Task, error)) *records {
	return &records{read: read, kept: map[string]*reading{}, pending: map[string]*reading{}}
}

// get returns the record of a task, which the caller must not change.
func (r *records) get(ctx context.Context, id string) (*api.Task, error) {
	current := r.current(id)
	select {
	case <-current.done:
		return current.task, current.err
	case <-ctx.Done():
		return nil, core.Faultf(core.CodeTimeout, "the node has not sent the record of task %s yet", id)
	}
}

// current returns the reading that answers a request, and starts a new one if that is due.
func (r *records) current(id string) *reading {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept := r.kept[id]
	if r.pending[id] == nil && (kept == nil || time.Now().After(kept.refresh)) {
		r.pending[id] = &reading{done: make(chan struct{})}
		go r.fetch(id, r.pending[id])
	}
	return cmp.Or(kept, r.pending[id])
}

// fetch performs a reading. It outlasts the request that began it, so that the next one gains from it.
func (r *records) fetch(id string, next *reading) {
	defer close(next.done)
	ctx, cancel := context.WithTimeout(context.Background(), maxRecordAge)
	defer cancel()
	began := time.Now()
	next.task, next.err = r.read(ctx, id)
	next.refresh = began.Add(min(readShare*time.Since(began), maxRecordAge/2))

	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.pending, id)
	delete(r.kept, id)
	if next.err != nil || len(next.task.Elements) < longList {
		return
	}
	r.kept[id] = next
	done := next.done // the timer must not keep the record itself alive
	time.AfterFunc(maxRecordAge, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if kept := r.kept[id]; kept != nil && kept.done == done {
			delete(r.kept, id)
		}
	})
}
