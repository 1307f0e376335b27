package taskfiles

import (
	"context"
	"sync"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/files/copies"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// This file makes the copies of large blobs after their task was submitted, as hb run asks for.

const (
	// copyAfter is how long a task must last for its deferred copies to begin.
	copyAfter = time.Second
	// followGap is for how long after its last request a caller still counts as following its task.
	followGap = 2 * time.Second
	// While the caller follows, a copy waits for a pause in this member's other transfers. At first that
	// is longPause, so that a short list has the link and the processors to itself. After shortList it is
	// shortPause, so that a long list gets its copy between the transfers of its lines.
	longPause  = 250 * time.Millisecond
	shortPause = 20 * time.Millisecond
	shortList  = 30 * time.Second
	// stopLimit is how long a node that stops goes on with its deferred copies.
	stopLimit = 30 * time.Second
)

// isDeferrable reports whether the copies of a task's blob may follow the submit. A small blob must be as
// safe as the log. A task for all members takes its blobs everywhere anyway, and may reboot this machine.
func isDeferrable(spec *wire.Spec, size int64) bool { return size > blobs.MaxSmall && !spec.All }

// CopyLater implements control.Deferrer.
func (m *Manager) CopyLater(task core.TaskID, spec *wire.Spec) {
	for key := range ledger.BlobsOf(spec) {
		id := blobs.ID(key)
		size, _ := m.store.Size(id) // if it has gone, the next scan reports that
		if !isDeferrable(spec, size) {
			continue
		}
		remove := m.deferred.add(task.String(), id)
		m.o.Spawn(func() {
			defer remove()
			m.copyLater(task, id, size, spec)
		})
	}
}

// copyLater returns when a blob has its copies, or its task has ended.
func (m *Manager) copyLater(task core.TaskID, id blobs.ID, size int64, spec *wire.Spec) {
	ctx, cancel := context.WithCancel(m.o.Context)
	defer cancel()
	m.o.Spawn(func() {
		defer cancel()
		_, _ = ask[*wire.Task](ctx, m, tasks.Wait{Task: task}) // after an error, the next scan makes the copies
	})
	select {
	case <-time.After(copyAfter):
	case <-ctx.Done():
		return
	}
	c, err := m.cluster(ctx, false)
	if err != nil {
		return
	}
	place := c.placeFor(id, size, spec)
	place.Late = true
	placed, err := m.copier.Place(ctx, place)
	if err == nil && placed.Why == "" {
		return
	}
	if err == nil {
		m.o.Warn("the files of task " + task.String() + " have too few copies: " + placed.Why)
	}
	<-ctx.Done() // until then, the repairs yield, too
	m.copier.Tell(copies.Unneeded{Key: place.Key})
}

// Follow implements control.Deferrer.
func (m *Manager) Follow(task string) (end func()) { return m.deferred.follow(task) }

// Secure returns when another member has each blob that is here and is needed, or none takes it.
func (m *Manager) Secure(ctx context.Context) {
	if m.store.Empty() || m.o.Worker {
		return
	}
	defer m.deferred.hurryAll()()
	_, stay, _ := m.copier.Release(ctx, false) // this member stays, and so keeps trying
	stay()
}

// HasDeferredCopies reports whether a task lacks copies that CopyLater is to make.
func (m *Manager) HasDeferredCopies() bool { return !m.deferred.isEmpty() }

// FinishCopies gives the deferred copies up to stopLimit. The node calls it before an orderly stop, so that
// the tasks of its callers can go on without it.
func (m *Manager) FinishCopies() {
	ctx, cancel := context.WithTimeout(m.o.Context, stopLimit)
	defer cancel()
	m.Secure(ctx)
	if ctx.Err() == context.DeadlineExceeded {
		m.o.Warn("this node stops before the files of an hb run have a safety copy, so what has not started of that task waits until the node is back")
	}
}

// deferredCopies decides which copies yield to other transfers. The zero value is ready for use.
type deferredCopies struct {
	mu      sync.Mutex
	copies  map[*deferredCopy]bool
	hurried map[blobs.ID]int // how many callers wait for the copies of each blob; the zero ID stands for all
}

// A deferredCopy is a blob of an open task that lacks copies.
type deferredCopy struct {
	task     string
	blob     blobs.ID
	began    time.Time
	requests int       // that the task's caller has open
	followed time.Time // when the last of them ended
}

// add records that a blob of a task lacks its copies. The caller calls remove when the copies have been
// made or given up.
func (d *deferredCopies) add(task string, blob blobs.ID) (remove func()) {
	c := &deferredCopy{task: task, blob: blob, began: time.Now(), followed: time.Now()}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.copies == nil {
		d.copies = map[*deferredCopy]bool{}
	}
	d.copies[c] = true
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.copies, c)
	}
}

func (d *deferredCopies) isEmpty() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.copies) == 0
}

// follow records that the caller of a task has a request open, until end is called.
func (d *deferredCopies) follow(task string) (end func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var followed []*deferredCopy
	for c := range d.copies { // in any order
		if c.task == task {
			c.requests++
			followed = append(followed, c)
		}
	}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, c := range followed {
			c.requests--
			c.followed = time.Now()
		}
	}
}

// hurry lets the copies of a blob go at full speed until end is called.
func (d *deferredCopies) hurry(blob blobs.ID) (end func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hurried == nil {
		d.hurried = map[blobs.ID]int{}
	}
	d.hurried[blob]++
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.hurried[blob]--
		if d.hurried[blob] == 0 {
			delete(d.hurried, blob)
		}
	}
}

// hurryAll is like hurry for all blobs.
func (d *deferredCopies) hurryAll() (end func()) { return d.hurry(blobs.ID{}) }

// pause implements blobs.Fetcher.Yield. A copy yields only while all tasks that wait for it are followed.
func (d *deferredCopies) pause(blob blobs.ID) (pause time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hurried[blob]+d.hurried[blobs.ID{}] > 0 {
		return 0
	}
	for c := range d.copies { // in any order
		switch {
		case c.blob != blob:
		case c.requests == 0 && time.Since(c.followed) >= followGap:
			return 0
		case time.Since(c.began) >= shortList:
			pause = shortPause
		case pause == 0:
			pause = longPause
		}
	}
	return pause
}
