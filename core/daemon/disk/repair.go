package disk

import (
	"fmt"
	"sync"
	"time"

	"hb/core/consensus/store"
	"hb/core/node"
)

const (
	// The files are audited auditAfter a write, and every auditEvery without one.
	auditAfter = 100 * time.Millisecond
	auditEvery = 5 * time.Second
	// rewriteTries is how many snapshots, auditAfter apart, may be too old for a repair.
	rewriteTries = 300
)

// audit and rewrite are orders of the daemon to its writer. They queue behind the node's effects.
type (
	audit   struct{ node.Effect }
	rewrite struct {
		node.Effect
		node.SnapshotView
	}
)

// repair is the writer's state for files that another program has deleted or changed. The writer
// then confirms nothing until it has written all files again from memory.
type repair struct {
	fetch  func()            // queues a rewrite in the background
	record func(text string) // reports a repair

	armed     bool   // an audit is scheduled
	rewritten uint64 // index of the snapshot of the last repair
	tries     int

	mu      sync.Mutex // log and journal are synced side by side
	altered error
	held    []node.Event
}

func (w *Writer) auditSoon() {
	if !w.armed {
		w.armed = true
		time.AfterFunc(auditAfter, func() { w.queue.Put(audit{}) })
	}
}

// checkAltered begins a repair if err is a store.Altered, and returns any other error.
func (w *Writer) checkAltered(err error) error {
	if _, is := err.(store.Altered); !is {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.altered == nil {
		w.altered, w.tries = err, 0
		w.fetch()
	}
	return nil
}

// confirm tells the node that something is on disk, at once or after the repair.
func (w *Writer) confirm(done node.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.altered != nil {
		w.held = append(w.held, done)
	} else {
		w.written(done)
	}
}

func (w *Writer) rewrite(v node.SnapshotView) error {
	if w.aside {
		return nil
	}
	err := store.ErrStale
	if v.Ledger != nil {
		err = w.retryWhileFull(func() error { return w.store.Rewrite(v.Meta, v.Ledger) })
	}
	if w.tries++; err == store.ErrStale && w.tries < rewriteTries {
		w.fetch()
		return nil
	} else if err != nil {
		return fmt.Errorf("%v, and cannot be written anew: %w", w.altered, err)
	}
	text := fmt.Sprintf("%v while the node ran. The node has written its files anew, and lost nothing", w.altered)
	w.env.Log(true, text)
	w.record(text)
	w.snapshotIndex, w.rewritten = v.Meta.GetIndex(), v.Meta.GetIndex()
	for _, done := range w.held {
		w.written(done)
	}
	w.altered, w.held = nil, nil
	return w.checkAltered(w.store.Audit())
}

// fetchSnapshot queues a rewrite from the node's applied state. It first pauses, so that a
// program which is deleting many files can finish.
func (w *Writer) fetchSnapshot() {
	w.env.Go(func() {
		if !w.env.Sleep(auditAfter) {
			return
		}
		v, _ := (<-w.env.Ask(w.env.Context, node.GetSnapshot{Stale: true})).Body.(node.SnapshotView)
		if w.syncHistory() {
			w.queue.Put(rewrite{SnapshotView: v})
		}
	})
}
