package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"runtime"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// yieldEvery is after how many records a search lets other goroutines run.
const yieldEvery = 128

var errPartMissing = errors.New("the records of some elements are missing")

// Task returns the record of a task or an element, or nil.
func (h *Tasks) Task(id core.TaskID) (*wire.Task, error) {
	return undisturbed(h, func() (*wire.Task, error) { return h.task(id) })
}

func (h *Tasks) task(id core.TaskID) (*wire.Task, error) {
	if t, err := h.whole(id); t != nil || err != nil {
		return t, err
	}
	// The ID of an element differs from its task's in the last four bytes; see ledger.ElementID.
	const shared = len(id) - 4
	var parents []core.TaskID
	err := h.db.Scan(idsBucket, id[:shared], func(key, _ []byte) bool {
		if !bytes.HasPrefix(key, id[:shared]) {
			return false
		}
		parents = append(parents, core.TaskID(key))
		return true
	})
	for _, parent := range parents {
		n := binary.BigEndian.Uint32(parent[shared:]) ^ binary.BigEndian.Uint32(id[shared:])
		if n > ledger.MaxOpen {
			continue
		}
		if list, err := h.Elements(parent, int(n)-1, 1); len(list) > 0 || err != nil {
			return cmp.Or(list...), err
		}
	}
	return nil, err
}

// whole returns the record of a top-level task, or nil.
func (h *Tasks) whole(id core.TaskID) (*wire.Task, error) {
	if err := h.Settle(); err != nil {
		return nil, err
	}
	r, err := h.headOf(id)
	if r.value == nil {
		return nil, err
	}
	return r.task()
}

// headOf returns the head of a task, without a value if there is none.
func (h *Tasks) headOf(id core.TaskID) (r head, err error) {
	if r.key, err = h.db.Get(idsBucket, id[:]); r.key != nil {
		r.value, err = h.db.Get(tasksBucket, r.key)
	}
	return r, err
}

// freshID is how close to the present a new task's ID was minted.
const freshID = time.Minute

// Never reports whether a task that is not here has certainly never left the ledger. Now is the Unix
// time in nanoseconds.
//
// If a record from the future is gone, a clock was wrong, and every ID looks too old until that time has
// come. A fresh ID then counts as unused, because the cluster could otherwise take no task at all.
func (h *Tasks) Never(id core.TaskID, now int64) bool {
	s, err := h.Summary()
	if err != nil || h.Fetching() {
		return false
	}
	minted := ledger.Minted(id, math.MaxInt64)
	fresh := time.UnixMilli(minted).Sub(time.Unix(0, now)).Abs() <= freshID
	return minted > s.Gone || fresh && s.Gone > now/1e6
}

// Summary returns what is stored.
func (h *Tasks) Summary() (s Summary, err error) {
	err = h.change(func() error {
		s = h.summary
		return nil
	})
	return s, err
}

// Find collects the tasks of a query; see ledger.Query.Collect.
func (h *Tasks) Find(q ledger.Query) ([]*wire.Task, error) {
	return undisturbed(h, func() ([]*wire.Task, error) { return h.find(q) })
}

// undisturbed repeats a read during which a repair has lost entries, some of which may be back.
func undisturbed[T any](h *Tasks, read func() (T, error)) (T, error) {
	before := h.db.Repairs()
	if found, err := read(); h.db.Repairs() == before {
		return found, err
	}
	return read()
}

func (h *Tasks) find(q ledger.Query) ([]*wire.Task, error) {
	if len(q.Status) > 0 && !slices.ContainsFunc(q.Status, ledger.IsFinal) {
		return nil, nil
	}
	if err := h.Settle(); err != nil {
		return nil, err
	}
	// One search at a time, with pauses: several would take all processors from the node's loop.
	h.searching.Lock()
	defer h.searching.Unlock()
	seen, after := 0, keyOf(q.After)
	scan, from := h.db.Scan, after
	if q.Newest {
		if scan, from = h.db.ScanBack, nil; q.Before != (ledger.Cursor{}) {
			from = keyOf(q.Before)
		}
	}
	if !q.LastID.IsZero() {
		scan = func(_ Bucket, _ []byte, yield func(key, value []byte) bool) error { return h.scanIDs(&q, yield) }
	}
	var failed, malformed error
	list := q.Collect(func(yield func(*wire.Task) bool) {
		failed = scan(tasksBucket, from, func(key, value []byte) bool {
			if seen++; seen%yieldEvery == 0 {
				runtime.Gosched()
			}
			r := head{key, value}
			if bytes.Compare(key, after) <= 0 {
				return !q.Newest
			}
			if !mayMatch(&q, r) {
				return true
			}
			var t *wire.Task
			t, malformed = r.task()
			matches := malformed == nil && q.Matches(t)
			if matches && q.NeedsElement(t) {
				matches, malformed = h.hasElementOn(&q, t)
			}
			return malformed == nil && (!matches || yield(t))
		})
	})
	return list, cmp.Or(failed, malformed)
}

// hasElementOn reports whether an element of t ran on the nodes of a query.
func (h *Tasks) hasElementOn(q *ledger.Query, t *wire.Task) (bool, error) {
	r := elementReader{db: h.db, of: t}
	for n := 1; n <= int(t.Elements); n++ {
		for _, node := range q.Nodes {
			switch e, err := r.readIfOn(n, uint64(node)); {
			case errors.Is(err, errPartMissing): // t has just been deleted
				return false, nil
			case err != nil || q.RanOnNodes(e):
				return err == nil, err
			}
		}
	}
	return false, nil
}

// scanIDs yields the heads of the tasks whose IDs are in the query's range, in the query's order.
func (h *Tasks) scanIDs(q *ledger.Query, yield func(key, value []byte) bool) error {
	var keys [][]byte
	err := h.db.Scan(idsBucket, q.FirstID[:], func(id, key []byte) bool {
		if q.HasID(id) {
			keys = append(keys, bytes.Clone(key))
		}
		return q.HasID(id)
	})
	if slices.SortFunc(keys, bytes.Compare); q.Newest {
		slices.Reverse(keys)
	}
	for _, key := range keys {
		if value, err := h.db.Get(tasksBucket, key); err != nil || value != nil && !yield(key, value) {
			return err
		}
	}
	return err
}

// mayMatch rules out most records without decoding them: a word that they must have is among
// their bytes.
func mayMatch(q *ledger.Query, r head) bool {
	has := func(word string) bool { return bytes.Contains(r.value, []byte(word)) }
	return q.Covers(r.submitted()) && has(q.Name) && has(q.Schedule) && has(q.Pool) && has(q.By) && (len(q.Status) == 0 || slices.ContainsFunc(q.Status, has))
}

// Elements returns up to most elements of a task, after skipping the first skip.
func (h *Tasks) Elements(id core.TaskID, skip, most int) (list []*wire.Task, err error) {
	t, err := h.whole(id)
	if t == nil {
		return nil, err
	}
	r := elementReader{db: h.db, of: t}
	for n := skip + 1; n <= int(t.Elements) && len(list) < most; n++ {
		e, err := r.read(n)
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return list, nil
}

// Ended is like Elements, but orders them by when they ended.
func (h *Tasks) Ended(id core.TaskID, skip, most int) (list []*wire.Task, err error) {
	t, err := h.whole(id)
	if t == nil {
		return nil, err
	}
	r := elementReader{db: h.db, of: t}
	var ends []byte
	for i := skip; i < int(t.Elements) && len(list) < most; i++ {
		if ends == nil || i%partEnds == 0 {
			if ends, err = r.part(endsPart, i/partEnds); err != nil {
				return nil, err
			}
		}
		at := 4 * (i % partEnds)
		if at+4 > len(ends) {
			return nil, errPartMissing
		}
		e, err := r.read(int(binary.BigEndian.Uint32(ends[at:])))
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return list, nil
}

// An elementReader reads the elements of a task, quickly if they are near each other.
type elementReader struct {
	db      *DB
	of      *wire.Task
	number  int      // of the part that was read last
	records [][]byte // in it
}

func (r *elementReader) part(kind byte, number int) ([]byte, error) {
	value, err := r.db.Get(partsBucket, partKey(keyOf(ledger.CursorOf(r.of)), kind, number))
	if value == nil && err == nil {
		err = errPartMissing
	}
	return value, err
}

// read returns element n, counted from 1.
func (r *elementReader) read(n int) (*wire.Task, error) {
	record, err := r.encoded(n)
	if err != nil {
		return nil, err
	}
	e := &wire.Task{}
	err = wire.UnmarshalLong(record, e)
	e.Spec = r.of.Spec
	return e, err
}

// readIfOn is like read, but may return nil if the element had no attempt on a member. That saves
// decoding most elements in a large cluster.
func (r *elementReader) readIfOn(n int, member uint64) (*wire.Task, error) {
	record, err := r.encoded(n)
	if err != nil || !bytes.Contains(record, protowire.AppendFixed64(make([]byte, 0, 8), member)) {
		return nil, err
	}
	return r.read(n)
}

// encoded returns the bytes of element n.
func (r *elementReader) encoded(n int) ([]byte, error) {
	if number := (n - 1) / partRecords; r.records == nil || number != r.number {
		part, err := r.part(recordsPart, number)
		if err != nil {
			return nil, err
		}
		for r.number, r.records = number, r.records[:0]; len(part) > 0; {
			record, length := protowire.ConsumeBytes(part)
			if length < 0 {
				return nil, protowire.ParseError(length)
			}
			r.records, part = append(r.records, record), part[length:]
		}
	}
	at := (n - 1) % partRecords
	if at < 0 || at >= len(r.records) {
		return nil, errPartMissing
	}
	return r.records[at], nil
}

// Blobs yields the ID of each blob that a record refers to.
func (h *Tasks) Blobs(yield func(id []byte)) error {
	if err := h.Settle(); err != nil {
		return err
	}
	return h.db.Scan(blobsBucket, nil, func(key, _ []byte) bool {
		yield(key[:len(key)-keySize])
		return true
	})
}
