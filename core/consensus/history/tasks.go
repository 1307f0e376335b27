package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A task's key is its ledger.Cursor. Numbers in keys are big-endian, so that they sort.
const (
	tasksBucket   Bucket = "tasks"    // key → head
	partsBucket   Bucket = "parts"    // key, kind, number → records of elements, or the order of their ends
	idsBucket     Bucket = "ids"      // task ID → key
	expiryBucket  Bucket = "expiry"   // time, key → nothing
	blobsBucket   Bucket = "blobs"    // blob ID, key → nothing
	retriesBucket Bucket = "retries"  // ID of the original, key → nothing
	outputsBucket Bucket = "attempts" // fence → Owner, of this member's attempts that left something
	derived       Bucket = "derived"  // summaryKey → Summary

	summaryKey = "tasks"

	keySize               = 16
	recordsPart, endsPart = 'r', 'e'
	// partRecords and partEnds are how many elements a part of each kind has.
	partRecords = 64
	partEnds    = 4096
	// flushAt is how many bytes a bulk change leaves in memory before it waits for the disk. The
	// flush needs four times as much.
	flushAt = 512 << 10
)

// Tasks has the records of the tasks that have left the ledger. It is safe for concurrent use.
type Tasks struct {
	db     *DB
	self   atomic.Uint64 // the member's core.NodeID
	added  chan struct{}
	status atomic.Pointer[Status]

	queueMu sync.Mutex
	queue   []ledger.Moved // not in db yet

	mu      sync.Mutex // held while db is changed
	summary Summary
	loaded  bool
	want    uint64    // the index up to which the ledger has moved records
	millis  int64     // ledger.Moved.Millis
	partial []Summary // of the exports that Merge has found to lack records

	// Replay, if set, returns what the log on disk has moved up to an index. It is called when a
	// repair has lost records.
	Replay func(upTo uint64) (ledger.Moved, error)

	// OverQuota, if set, reports whether records of a size take too much of the disk, and then returns
	// their quota. Reclaimed must be set with it, and is called after records were deleted for that
	// quota. Both are called with mu held. After an error, the added records stay in the queue.
	OverQuota func(size int64) (q Quota, over bool, err error)
	Reclaimed func(Quota)

	untilCheck int64 // bytes to store before the next call of OverQuota; guarded by mu

	expired   atomic.Int64 // the time of the last Expire
	searching sync.Mutex   // held by Find
	shrinking sync.Mutex   // held by Shrink
	lists     listIndexes

	copies    atomic.Pointer[Copies]
	owning    sync.Mutex          // held by ownBySearch
	ownerless map[core.Fence]bool // the copies for which it has found no record; guarded by owning
}

// Summary describes the stored records.
type Summary struct {
	Records, Bytes int64 // elements included
	// Since is when the first of them was submitted, in Unix nanoseconds, as of the last Expire.
	Since int64
	// Dropped and DroppedOutputs count the records and outputs that gave way before their time.
	// DroppedJob is the job of the last of them, and DroppedAt when it did, in Unix nanoseconds.
	Dropped, DroppedOutputs int64
	DroppedJob              string
	DroppedAt               int64
	// LostUntil, if not 0, says that no member had some records of tasks from before that Unix
	// time in nanoseconds.
	LostUntil int64
	// Gone is the latest minting time, in Unix milliseconds, of a record that is no longer here.
	Gone int64
	// Have are the indexes whose moved records were stored, as far as they could be got. No member
	// had all of those in Lost. Some of those in Thinned were deleted early, and would all have
	// expired by ThinnedUntil, in Unix nanoseconds.
	Have          spans
	Lost, Thinned spans `json:",omitempty"`
	ThinnedUntil  int64 `json:",omitempty"`
	// Abandoned are the indexes that restores have undone, and whose records were removed.
	Abandoned spans `json:",omitempty"`
	// LastDelete is the last index at which a task was deleted on request.
	LastDelete uint64 `json:",omitempty"`
	// Repairs are those of the file that the summary takes into account.
	Repairs Repairs `json:",omitzero"`
}

// Status is a Summary, and whether records are missing that another member may have.
type Status struct {
	Summary
	Fetching bool
}

// Status returns the state after the last change. It never waits.
func (h *Tasks) Status() Status { return *cmp.Or(h.status.Load(), &Status{}) }

// NewTasks returns the records of tasks in a DB.
func NewTasks(db *DB) *Tasks { return &Tasks{db: db, added: make(chan struct{}, 1)} }

// SetSelf sets the member that owns the history. Call it before Add.
func (h *Tasks) SetSelf(id core.NodeID) { h.self.Store(uint64(id)) }

// Add takes records from the ledger. It never waits, and every later call finds them.
func (h *Tasks) Add(m ledger.Moved) {
	h.queueMu.Lock()
	defer h.queueMu.Unlock()
	h.queue = append(h.queue, m)
	select {
	case h.added <- struct{}{}:
	default:
	}
}

// Added returns a channel that is signaled after Add. The receiver must call Settle.
func (h *Tasks) Added() <-chan struct{} { return h.added }

// Settle writes the added records to the DB.
func (h *Tasks) Settle() error { return h.change(func() error { return nil }) }

// Sync makes the added records durable.
func (h *Tasks) Sync() error {
	for {
		s, err := h.Summary()
		if err == nil {
			err = h.db.Flush()
		}
		if err != nil || s.Repairs == h.db.Repairs() { // or else the log may have what the repair has lost
			return err
		}
	}
}

// change calls do with the lock held, after all that was added is stored.
func (h *Tasks) change(do func() error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.publishStatus()
	if err := h.load(); err != nil {
		return err
	}
	h.queueMu.Lock()
	count := len(h.queue)
	h.queueMu.Unlock()
	for range count {
		h.publishStatus() // a backlog may take many seconds to store
		h.queueMu.Lock()
		m := h.queue[0]
		h.queueMu.Unlock()
		h.want, h.millis = m.Index, m.Millis
		if err := h.store(m); err != nil {
			return err
		}
		h.queueMu.Lock()
		h.queue[0], h.queue = ledger.Moved{}, h.queue[1:]
		h.queueMu.Unlock()
	}
	if err := h.load(); err != nil {
		return err
	}
	return do()
}

// publishStatus updates the result of Status. The caller holds mu.
func (h *Tasks) publishStatus() {
	h.status.Store(&Status{h.summary, !h.summary.Have.contains(span{0, h.want})})
}

// load reads the summary, and brings it up to date after a repair.
func (h *Tasks) load() error {
	if !h.loaded {
		value, err := h.db.Get(derived, []byte(summaryKey))
		if err != nil {
			return err
		}
		if json.Unmarshal(value, &h.summary) != nil {
			h.summary = Summary{}
			if err := h.rebuild(); err != nil {
				return err
			}
		}
		h.summary.upgrade()
		h.loaded = true
	}
	for r := h.db.Repairs(); r != h.summary.Repairs; r = h.db.Repairs() {
		lost := r.LostRecords > h.summary.Repairs.LostRecords
		if h.summary.Records, h.summary.Bytes = 0, 0; lost {
			h.summary, h.partial = Summary{}, nil
		}
		if err := h.rebuild(); err != nil {
			return err
		}
		if lost && h.want > 0 && h.Replay != nil {
			if m, err := h.Replay(h.want); err == nil { // or else the next start applies the log again
				if err := h.store(m); err != nil {
					return err
				}
			}
		}
		h.summary.Repairs = r
		if err := h.write(&Batch{}); err != nil {
			return err
		}
	}
	return nil
}

// rebuild indexes and counts the records anew. Those that have lost parts are removed.
func (h *Tasks) rebuild() error {
	return h.each(nil, func(r head) (bool, error) {
		if err := h.index(r, &Batch{}); err == errPartMissing {
			return true, h.erase(r, &Batch{})
		} else if err != nil {
			return false, err
		}
		return true, nil
	})
}

// write applies a batch together with the summary that it leads to.
func (h *Tasks) write(b *Batch) error {
	value, err := json.Marshal(h.summary)
	if err != nil {
		return err
	}
	b.Put(derived, []byte(summaryKey), value)
	h.db.Write(b)
	h.relieve()
	return nil
}

// relieve flushes when much is pending, unless the disk is known to fail.
func (h *Tasks) relieve() {
	if h.db.Pending() >= flushAt && !h.db.failing.Load() {
		_ = h.db.Flush() // DB.Run tries again, and reports it
	}
}

// store writes what one step of the ledger has moved.
func (h *Tasks) store(m ledger.Moved) error {
	if err := h.abandon(m.Abandoned); err != nil {
		return err
	}
	moved := span{m.After, m.Index}
	if m.After == m.Index && len(m.Records) == 0 || m.After < m.Index && h.summary.Have.minus(h.summary.Lost).contains(moved) {
		return nil // the log is applied again after each start
	}
	for _, r := range m.Records {
		t := r.Task()
		key := keyOf(ledger.CursorOf(t))
		size := h.storeParts(key, r)
		before := h.summary.Bytes
		if err := h.insert(head{key, newHead(r.Index, t, size)}); err != nil {
			return err
		}
		if err := h.reclaim(h.summary.Bytes - before); err != nil {
			return err
		}
	}
	for _, id := range m.Deleted {
		if err := h.delete(id); err != nil {
			return err
		}
		h.summary.LastDelete = max(h.summary.LastDelete, m.Index)
	}
	h.summary.complete(spans{}.with(moved))
	return h.write(&Batch{})
}

// storeParts writes the elements of a task, and returns their bytes. They count once the head is
// there.
func (h *Tasks) storeParts(key []byte, r ledger.Record) (size int) {
	put := func(kind byte, number int, value []byte) {
		size += len(value)
		h.putPart(partKey(key, kind, number), value)
	}
	var part []byte
	n := 0
	for record := range r.Elements() {
		part = protowire.AppendBytes(part, record)
		if n++; n%partRecords == 0 {
			put(recordsPart, n/partRecords-1, part)
			part = nil
		}
	}
	if part != nil {
		put(recordsPart, n/partRecords, part)
	}
	number := 0
	for ends := range slices.Chunk(r.Ends(), partEnds) {
		part = nil
		for _, n := range ends {
			part = binary.BigEndian.AppendUint32(part, n)
		}
		put(endsPart, number, part)
		number++
	}
	return size
}

func (h *Tasks) putPart(key, value []byte) {
	var b Batch
	b.Put(partsBucket, key, value)
	h.db.Write(&b)
	h.relieve()
}

// insert stores a head whose parts are there, in the place of any other with its key: a task ends
// a second time in a cluster that was restored from before its first end.
func (h *Tasks) insert(r head) error {
	old, err := h.db.Get(tasksBucket, r.key)
	if err != nil {
		return err
	}
	var b Batch
	if old != nil {
		if err := h.unindex(head{r.key, old}, &b); err != nil {
			return err
		}
	}
	b.Put(tasksBucket, r.key, r.value)
	return h.index(r, &b)
}

// index counts a record, and writes a batch with the entries that lead to it.
func (h *Tasks) index(r head, b *Batch) error {
	t, err := r.task()
	if err != nil {
		return err
	}
	if err := h.indexOutputs(t, ownerOf(t)); err != nil {
		return err
	}
	b.Put(idsBucket, t.Id, r.key)
	b.Put(expiryBucket, r.expiryKey(), nil)
	for id := range ledger.BlobsOf(t.Spec) {
		b.Put(blobsBucket, slices.Concat(id, r.key), nil)
	}
	if retry := t.Spec.Retry; retry != nil {
		b.Put(retriesBucket, slices.Concat(retry.Original, r.key), nil)
	}
	h.summary.Records += 1 + int64(t.Elements)
	h.summary.Bytes += r.size()
	h.summary.Since = min(r.submitted(), cmp.Or(h.summary.Since, r.submitted()))
	return h.write(b)
}

func byteOf(yes bool) byte {
	if yes {
		return 1
	}
	return 0
}

// unindex undoes index, but for the owners of output, which outlast the record.
func (h *Tasks) unindex(r head, b *Batch) error {
	t, err := r.task()
	if err != nil {
		return err
	}
	h.summary.Records -= 1 + int64(t.Elements)
	h.summary.Bytes -= r.size()
	deleteEntries(r, t, b)
	return nil
}

func deleteEntries(r head, t *wire.Task, b *Batch) {
	b.Delete(idsBucket, t.Id)
	b.Delete(expiryBucket, r.expiryKey())
	for id := range ledger.BlobsOf(t.Spec) {
		b.Delete(blobsBucket, slices.Concat(id, r.key))
	}
	if retry := t.Spec.Retry; retry != nil {
		b.Delete(retriesBucket, slices.Concat(retry.Original, r.key))
	}
}

// remove deletes a record that is counted.
func (h *Tasks) remove(r head) error {
	var b Batch
	if err := h.unindex(r, &b); err != nil {
		return err
	}
	return h.erase(r, &b)
}

// erase writes a batch that also deletes a record with its parts.
func (h *Tasks) erase(r head, b *Batch) error {
	t, err := r.task()
	if err != nil {
		return err
	}
	deleteEntries(r, t, b)
	b.Delete(tasksBucket, r.key)
	for n := 0; n*partEnds < int(t.Elements); n++ {
		b.Delete(partsBucket, partKey(r.key, endsPart, n))
	}
	for n := 0; n*partRecords < int(t.Elements); n++ {
		b.Delete(partsBucket, partKey(r.key, recordsPart, n))
	}
	h.summary.Gone = max(h.summary.Gone, ledger.Minted(core.TaskID(t.Id), t.EndedNanos))
	return h.write(b)
}

// each visits the heads from a key on, until visit returns false or an error.
func (h *Tasks) each(from []byte, visit func(head) (more bool, err error)) error {
	var failed error
	err := h.db.Scan(tasksBucket, from, func(key, value []byte) (more bool) {
		more, failed = visit(head{key, value})
		return more && failed == nil
	})
	if err != nil {
		return err
	}
	return failed
}

// A head is the stored record of a task without its elements. Its value is four numbers of eight
// bytes, which a scan reads without decoding, and then the wire.Task.
type head struct{ key, value []byte }

const headSize = 32

// entryOverhead is about what the keys and index entries of a record take.
const entryOverhead = 160

func newHead(moved uint64, t *wire.Task, parts int) []byte {
	record := wire.Marshal(t)
	value := make([]byte, 0, headSize+len(record))
	for _, n := range []int64{int64(moved), ledger.Expires(t), t.SubmittedNanos, int64(entryOverhead + len(record) + parts)} {
		value = binary.BigEndian.AppendUint64(value, uint64(n))
	}
	return append(value, record...)
}

func (r head) number(i int) int64 { return int64(binary.BigEndian.Uint64(r.value[8*i:])) }
func (r head) moved() uint64      { return uint64(r.number(0)) }
func (r head) submitted() int64   { return r.number(2) }
func (r head) size() int64        { return r.number(3) }
func (r head) expiryKey() []byte  { return slices.Concat(r.value[8:16], r.key) }

func (r head) task() (*wire.Task, error) {
	t := &wire.Task{}
	if err := wire.UnmarshalLong(r.value[headSize:], t); err != nil {
		return nil, err
	}
	if len(t.Id) != len(core.TaskID{}) || t.Spec == nil || t.Elements > ledger.MaxOpen || !bytes.Equal(keyOf(ledger.CursorOf(t)), r.key) {
		return nil, fmt.Errorf("%w: the record at %x", wire.ErrMalformed, r.key)
	}
	return t, nil
}

func keyOf(c ledger.Cursor) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, keySize), c.Order), c.Cause)
}

func partKey(key []byte, kind byte, number int) []byte {
	return binary.BigEndian.AppendUint32(append(slices.Clip(key), kind), uint32(number))
}
