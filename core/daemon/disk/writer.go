package disk

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"hb/core/consensus/store"
	"hb/core/daemon/service"
	"hb/core/metric"
	"hb/core/node"
	"hb/core/wire"
)

// Options configures a Writer.
type Options struct {
	Store       Store
	Files       store.FS              // the store's, for drafts of snapshots
	Written     func(node.Event) bool // like Env.Tell, but overtakes other events
	SyncHistory func() bool           // makes the history durable, and reports success
	Repaired    func(text string)     // records a repair
}

// Store is the part of *store.Store that a Writer uses.
type Store interface {
	Write(records []*wire.Record) error
	Sync() error
	WriteJournal(records []*wire.Record) error
	// SyncJournal may run beside Sync.
	SyncJournal() error
	SaveSnapshot(snap *raftpb.Snapshot, keep uint64, replace bool) error
	SaveDraft(d *store.Draft, keep uint64) error
	SaveIdentity(id *wire.Identity) error
	SetAside() error
	Audit() error
	Rewrite(meta *raftpb.SnapshotMetadata, body wire.Body) error
	Prepare() error
	Close() error
}

// maxFrame is roughly how many bytes of records go into one frame of the log.
const maxFrame = 8 << 20

// Writer makes the node's effects durable, in order, and confirms them. All that is queued during
// one sync shares the next.
type Writer struct {
	env                    service.Env
	files                  store.FS
	syncHistory            func() bool
	logSyncs, journalSyncs *metric.Histogram

	store   Store
	queue   *service.Mailbox[node.Effect]
	written func(node.Event) bool
	// retry is how often a full disk is tried; default FullRetry.
	retry time.Duration
	repair

	wal, journal  batch
	snapshotIndex uint64 // the index of the last snapshot
	aside         bool   // nothing may be written any more
}

// NewWriter returns a Writer. The caller must call Run.
func NewWriter(env service.Env, o Options) *Writer {
	w := &Writer{
		env: env, store: o.Store, files: o.Files, written: o.Written, syncHistory: o.SyncHistory,
		queue: service.NewMailbox[node.Effect](), logSyncs: newSyncHistogram(), journalSyncs: newSyncHistogram(),
	}
	w.fetch, w.record = w.fetchSnapshot, o.Repaired
	return w
}

// Put queues an Append, Journal, SaveIdentity or SetAside.
func (w *Writer) Put(f node.Effect) { w.queue.Put(f) }

// Queued returns how many effects are waiting.
func (w *Writer) Queued() int { return w.queue.Len() }

// Close makes Run return once the queue is drained.
func (w *Writer) Close() { w.queue.Close() }

// batch holds the records for the next sync.
type batch struct {
	records []*wire.Record
	seq     uint64
	bytes   int
	pending bool
}

func (g *batch) add(seq uint64, records []*wire.Record) {
	g.records, g.seq, g.pending = append(g.records, records...), seq, true
	for _, r := range records {
		g.bytes += proto.Size(r)
	}
}

// Run writes until the Writer is closed and drained, or the disk fails. Then it closes the store.
func (w *Writer) Run() {
	defer w.store.Close()
	defer func() { _ = w.store.Audit() }() // for the checkpoint
	for {
		effects, ok := w.queue.Take(nil)
		if !ok {
			return
		}
		if err := w.write(effects); err != nil {
			w.written(node.DiskFailed{Err: err})
			return
		}
		if w.altered != nil {
			continue
		}
		// With nothing else to do, the next file of the log is made ready.
		if err := w.store.Prepare(); err != nil && !errors.Is(err, store.ErrFull) {
			w.written(node.DiskFailed{Err: err})
			return
		}
	}
}

// write carries out a batch: appends are gathered up to the next effect of
// another kind, which must find them on disk.
func (w *Writer) write(effects []node.Effect) error {
	for _, f := range effects {
		if err := w.apply(f); err != nil {
			return err
		}
		if _, is := f.(audit); !is {
			w.auditSoon()
		}
	}
	return w.flush()
}

func (w *Writer) apply(f node.Effect) error {
	switch f := f.(type) {
	case node.Append:
		w.wal.add(f.Seq, f.Records)
	case node.Journal:
		w.journal.add(f.Seq, f.Records)
	default:
		if err := w.flush(); err != nil {
			return err
		}
		return w.barrier(f)
	}
	if w.wal.bytes+w.journal.bytes > maxFrame {
		return w.flush()
	}
	return nil
}

// flush writes, syncs and confirms the pending records. The log and the journal are synced
// concurrently: a task's steps alternate between them, and would wait twice as long.
func (w *Writer) flush() error {
	log, journal := w.wal, w.journal
	w.wal, w.journal = batch{}, batch{}
	if log.pending {
		if err := w.retryWhileFull(func() error { return w.store.Write(log.records) }); err != nil {
			return err
		}
	}
	if journal.pending {
		if err := w.retryWhileFull(func() error { return w.store.WriteJournal(journal.records) }); err != nil {
			return err
		}
	}
	if log.pending || journal.pending {
		yield()
	}
	var failed, unjournaled error
	var beside sync.WaitGroup
	if journal.pending {
		beside.Go(func() { unjournaled = w.sync(w.journalSyncs, w.store.SyncJournal, node.Journaled{Seq: journal.seq}) })
	}
	if log.pending {
		failed = w.sync(w.logSyncs, w.store.Sync, node.Synced{Seq: log.seq})
	}
	beside.Wait()
	return cmp.Or(failed, unjournaled)
}

// sync syncs one file and confirms done.
func (w *Writer) sync(figure *metric.Histogram, sync func() error, done node.Event) error {
	err := w.retryWhileFull(func() error { return timed(figure, sync) })
	if err = w.checkAltered(err); err == nil {
		w.confirm(done)
	}
	return err
}

// yield lets other goroutines run first. A sync holds its processor until the scheduler takes it
// away, and a reply to a client may be queued there.
func yield() { runtime.Gosched() }

// barrier carries out an effect that is durable when it returns.
func (w *Writer) barrier(f node.Effect) error {
	switch f := f.(type) {
	case audit:
		w.armed = false
		return w.checkAltered(w.store.Audit())
	case rewrite:
		return w.rewrite(f.SnapshotView)
	case draftedSnapshot:
		return w.commitSnapshot(f.SaveSnapshot, f.draft)
	case node.SaveSnapshot:
		return w.commitSnapshot(f, nil)
	case node.SaveIdentity:
		if err := w.retryWhileFull(func() error { return w.store.SaveIdentity(f.Identity) }); err != nil {
			return err
		}
		w.confirm(node.IdentitySaved{})
	case node.SetAside:
		w.aside = true
		return w.store.SetAside()
	default:
		panic(fmt.Sprintf("an effect that is not the disk's: %T", f))
	}
	return nil
}

// draftedSnapshot is a snapshot of this node that is written but not yet renamed.
type draftedSnapshot struct {
	node.SaveSnapshot
	draft *store.Draft
}

// commitSnapshot installs a snapshot, from its draft if it has one.
func (w *Writer) commitSnapshot(f node.SaveSnapshot, draft *store.Draft) error {
	if f.Ledger != nil && (w.aside || f.Index <= w.snapshotIndex) {
		if draft != nil {
			draft.Discard()
		}
		if f.Index <= w.rewritten {
			w.confirm(node.SnapshotSaved{Index: f.Index})
		}
		return nil // meanwhile another came from a peer, or from a repair
	}
	err := error(store.ErrFull)
	if draft != nil {
		err = w.store.SaveDraft(draft, f.Keep)
	}
	if errors.Is(err, store.ErrFull) {
		if f.Ledger != nil {
			f.Body = f.Ledger.Bytes()
		}
		err = w.retryWhileFull(func() error { return w.store.SaveSnapshot(snapshotOf(f), f.Keep, f.Replace) })
	}
	if err != nil {
		return err
	}
	w.snapshotIndex = f.Index
	w.confirm(node.SnapshotSaved{Index: f.Index})
	return nil
}

func snapshotOf(f node.SaveSnapshot) *raftpb.Snapshot {
	snap := &raftpb.Snapshot{Data: f.Body, Metadata: &raftpb.SnapshotMetadata{}}
	if err := wire.Unmarshal(f.Meta, snap.Metadata); err != nil {
		panic(fmt.Sprintf("the node saves a snapshot with metadata %x: %v", f.Meta, err))
	}
	return snap
}

// retryWhileFull repeats a call for as long as the disk is full.
func (w *Writer) retryWhileFull(call func() error) error {
	err := call()
	if !errors.Is(err, store.ErrFull) {
		return err
	}
	w.env.Log(true, "the disk of the data directory is full: this node accepts no changes until there is room")
	pause := service.FullRetry
	if w.retry > 0 {
		pause = w.retry
	}
	for errors.Is(err, store.ErrFull) {
		select {
		case <-time.After(pause):
			err = call()
		case <-w.env.Context.Done():
			return err
		}
	}
	if err == nil {
		w.env.Log(false, "the disk of the data directory has room again")
	}
	return err
}

// SaveSnapshot queues a snapshot. The node's own is first written as a draft in the background,
// while commits go on. The history is synced before that, because the snapshot replaces the log
// entries that have its records.
func (w *Writer) SaveSnapshot(f node.SaveSnapshot) {
	if f.Ledger == nil {
		w.queue.Put(f)
		return
	}
	w.env.Go(func() {
		if !w.syncHistory() {
			return
		}
		draft, err := store.NewDraft(w.files, snapshotOf(f).Metadata, f.Ledger)
		switch {
		case err == nil:
			w.queue.Put(draftedSnapshot{f, draft})
		case errors.Is(err, store.ErrFull):
			w.queue.Put(f) // the writer retries until there is room
		default:
			w.env.Tell(node.DiskFailed{Err: err})
		}
	})
}

// timed calls sync and records its duration.
func timed(h *metric.Histogram, sync func() error) error {
	begun := service.Now()
	err := sync()
	h.Add(service.Now().Sub(begun))
	return err
}

func newSyncHistogram() *metric.Histogram {
	ms := time.Millisecond
	return metric.NewHistogram(ms/4, ms/2, ms, 2*ms, 4*ms, 8*ms, 16*ms, 32*ms, 64*ms, 128*ms, 256*ms, 512*ms, 1024*ms, 4096*ms)
}

// Metrics returns the durations of syncs.
func (w *Writer) Metrics() []metric.Family {
	return []metric.Family{
		w.logSyncs.Family("hb_log_sync_seconds", "How long it takes until a write to the log is on disk."),
		w.journalSyncs.Family("hb_journal_sync_seconds", "How long it takes until a write to the journal of tasks is on disk."),
	}
}

// LogSyncs returns how long the writes to the log have taken.
func (w *Writer) LogSyncs() *metric.Histogram { return w.logSyncs }
