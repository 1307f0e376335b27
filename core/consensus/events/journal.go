package events

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

const (
	// KeepFrequent is how many events of tasks and values are kept at most. When there are
	// more, the older half is dropped.
	KeepFrequent  = 10_000
	frequentBlock = KeepFrequent / 100
	// KeepFor is how long the other events are kept. The newest ledger.KeepActs administrative
	// ones stay in any case.
	KeepFor = 30 * 24 * time.Hour
	// KeepBytes is how much they may take together: about 25,000 events. When they take more,
	// the oldest eighth is dropped.
	KeepBytes = 4 << 20
	// expireMost is how many old events one new event drops, so that a clock that is wrong for a
	// moment does not erase the history.
	expireMost = 4
)

// A Journal holds the events of one node. It is not safe for concurrent use.
type Journal struct {
	store Store
	name  string // of the node: the subject of gaps
	first uint64 // the first cursor of this start
	next  uint64

	frequent     [][]Record // in blocks of frequentBlock, so that growth copies nothing
	lostFrequent loss
	applied      place // how far this start has followed the log

	stored  []Record // by cursor; one without a kind has moved to a later cursor
	moved   int      // how many have
	bytes   int
	mark    mark
	changes []Entry // not yet saved
	// earlier has the cursors of events from before this start that a log replay may repeat.
	earlier map[Record][]uint64
	damaged string // why stored events are missing; empty: none is
}

// A place is the index and the time of a log entry.
type place struct {
	index uint64
	wall  int64
}

// Identify makes the cursors of this start differ from those of other nodes, and of a start with the
// same number from an older copy of the data directory. It comes before any event.
func (j *Journal) Identify(node core.NodeID, now int64) {
	if j.next == j.first {
		const scatter = 0x9e3779b97f4a7c15 // 2⁶⁴ by the golden ratio
		j.first += (1+uint64(node)%255)<<tagBits + uint64(now)*scatter>>(64-tagBits+1)
		j.next = j.first
	}
}

// foreign reports whether a cursor is certainly not from this journal.
func (j *Journal) foreign(cursor uint64) bool {
	if cursor>>InstanceBits >= j.first>>InstanceBits {
		return cursor < j.first-1 || cursor > j.next
	}
	tag := uint8(cursor >> tagBits) // 0 before hb 0.4
	return tag != 0 && tag != uint8(j.first>>tagBits)
}

// Begin tells the journal from which snapshot the node starts: its last index, and the time of
// that entry. It comes before any event. If stored events were lost, it returns a gap to add.
func (j *Journal) Begin(index uint64, wall, now int64) (gap Record, damaged bool) {
	j.lostFrequent = loss{Cursor: j.first - 1, Wall: wall}
	j.applied = place{index, wall}
	for _, rec := range j.stored {
		if rec.Index > index || rec.Index > 0 && ledger.IsDeed(rec.Kind, rec.By) {
			j.earlier[rec.identity()] = append(j.earlier[rec.identity()], rec.Cursor)
		}
	}
	return Record{Wall: now, Kind: Gap, Subject: j.name, Detail: j.damaged}, j.damaged != ""
}

// Resume tells the journal that the log goes on after a snapshot: the node's own at its start, or a
// peer's. If the journal lacks events from before it, Resume returns a gap to add.
func (j *Journal) Resume(epoch core.Epoch, index uint64, wall, now int64) (gap Record, missing bool) {
	// The mark outlives a start, and the events of tasks and values do not. It is ahead of them
	// if the node has lost its log, or has not replayed all of it.
	old, applied := j.mark, j.applied
	j.applied = place{index, wall}
	gap = Record{Wall: wall, From: min(old.Wall, applied.wall), Kind: Gap, Subject: j.name}
	switch j.mark.Epoch = epoch; {
	case old.Epoch != epoch && old.Index > 0:
		gap.Wall, gap.From, gap.Detail = now, min(wall, gap.From), "the cluster was restored or recovered: what its snapshot lacks is lost"
	case min(old.Index, applied.index) >= index || wall == 0: // nothing has happened before a founder's snapshot
		return Record{}, false
	case old.Index >= index:
		gap.OnlyFrequent, gap.Detail = true, "this node has gone on from a snapshot, and lacks earlier events of tasks and values; other members may have them"
		return gap, true
	case old.Index == 0:
		gap.Detail = "this node's history begins here"
	case applied.index < old.Index:
		gap.Detail = "this node has gone on from a snapshot, and lacks the events since " + core.Stamp(old.Wall) + ", and earlier ones of tasks and values; other members may have them"
	default:
		gap.Detail = "this node has gone on from a snapshot, and lacks the events since " + core.Stamp(old.Wall) + "; other members may have them"
	}
	j.mark.Index, j.mark.Wall = index, wall
	return gap, true
}

// Reached records that the journal has every event up to a log entry. The node calls it before
// it makes a snapshot, after which these events cannot be replayed.
func (j *Journal) Reached(index uint64, wall int64) {
	j.mark.Index, j.mark.Wall, j.applied = index, wall, place{index, wall}
	j.save()
}

// Add keeps an event, and returns it with its cursor.
func (j *Journal) Add(rec Record) Record {
	rec.Cursor = j.next
	j.next++
	if rec.Index > j.applied.index {
		j.applied = place{rec.Index, rec.Wall}
	}
	if Frequent(rec.Kind) || rec.OnlyFrequent {
		j.addFrequent(rec)
		return rec
	}
	j.dropEarlierCopy(rec)
	j.stored, j.bytes = append(j.stored, rec), j.bytes+rec.size()
	j.put(rec.Cursor, rec)
	if rec.Index > j.mark.Index {
		j.mark.Index, j.mark.Wall = rec.Index, rec.Wall
	}
	j.trim(rec.Wall)
	j.save()
	return rec
}

func (j *Journal) addFrequent(rec Record) {
	if n := len(j.frequent); n == 0 || len(j.frequent[n-1]) == frequentBlock {
		if n*frequentBlock >= KeepFrequent {
			for _, block := range j.frequent[:n/2] {
				for i := range block {
					j.lostFrequent.add(&block[i])
				}
			}
			j.frequent = slices.Delete(j.frequent, 0, n/2)
		}
		j.frequent = append(j.frequent, make([]Record, 0, frequentBlock))
	}
	last := &j.frequent[len(j.frequent)-1]
	*last = append(*last, rec)
}

// Has reports whether an event of the log is stored from before this start.
func (j *Journal) Has(rec Record) bool { return len(j.earlier[rec.identity()]) > 0 }

// Repeats reports whether the newest stored event of a record's kind is from an earlier start,
// and says the same. A node that starts learns again who leads, which is no news.
func (j *Journal) Repeats(rec Record) bool {
	for _, old := range slices.Backward(j.stored) {
		if old.Kind == rec.Kind {
			return old.Cursor < j.first && old.Subject == rec.Subject && old.Detail == rec.Detail
		}
	}
	return false
}

// dropEarlierCopy removes the stored copy of an event that a log replay repeats.
func (j *Journal) dropEarlierCopy(rec Record) {
	key := rec.identity()
	cursors := j.earlier[key]
	if len(cursors) == 0 {
		return
	}
	if j.earlier[key] = cursors[1:]; len(cursors) == 1 {
		delete(j.earlier, key)
	}
	if i, found := slices.BinarySearchFunc(j.stored, cursors[0], byCursor); found {
		j.remove(i)
	}
}

func byCursor(r Record, cursor uint64) int { return cmp.Compare(r.Cursor, cursor) }

// remove deletes a stored event. Its place in the slice stays, empty, until trim compacts it.
func (j *Journal) remove(i int) {
	rec := &j.stored[i]
	j.changes = append(j.changes, Entry{Key: rec.Cursor})
	j.bytes, j.moved = j.bytes-rec.size(), j.moved+1
	*rec = Record{Cursor: rec.Cursor}
}

// trim drops what is too old or too much.
func (j *Journal) trim(now int64) {
	most, expire, spare := KeepBytes, expireMost, -1
	if j.bytes > KeepBytes {
		most = KeepBytes - KeepBytes/8
	}
	for i := 0; i < len(j.stored)-1; i++ {
		rec := &j.stored[i]
		if rec.Kind == "" {
			continue
		}
		if j.bytes <= most && (expire <= 0 || now-rec.Wall <= int64(KeepFor)) {
			break
		}
		if ledger.IsDeed(rec.Kind, rec.By) {
			if spare < 0 {
				spare = max(0, j.deeds()-ledger.KeepActs)
			}
			if spare == 0 {
				continue
			}
			spare--
		}
		j.mark.Lost.add(rec)
		j.remove(i)
		expire--
	}
	if j.moved > len(j.stored)/16 {
		j.stored, j.moved = slices.DeleteFunc(j.stored, func(r Record) bool { return r.Kind == "" }), 0
	}
}

// deeds counts the stored administrative events.
func (j *Journal) deeds() (n int) {
	for i := range j.stored {
		if rec := &j.stored[i]; rec.Kind == ledger.Administered || rec.By != "" && ledger.IsDeed(rec.Kind, rec.By) {
			n++
		}
	}
	return n
}

// Last returns the cursor after which the next event comes.
func (j *Journal) Last() uint64 { return j.next - 1 }

// After returns the events after a cursor, in the order of their cursors, with a gap wherever
// some are missing. After 0 come all.
func (j *Journal) After(since uint64, now int64) []Record {
	var out []Record
	gap := func(l loss, onlyFrequent bool, detail string) {
		out = append(out, Record{Cursor: l.Cursor, Wall: l.Wall, Kind: Gap, Subject: j.name, Detail: detail, OnlyFrequent: onlyFrequent})
	}
	switch {
	case since > 0 && j.foreign(since):
		gap(loss{Cursor: 1, Wall: now}, false, "the cursor is not of this node, which may have been replaced: all that it has follows")
		since = 0
	case since > 0 && since < j.first-1:
		gap(loss{Cursor: j.first - 1, Wall: now}, false, "the node was started again: it saw nothing in between, and has only what its log tells")
		out[0].Restart = true
	}
	if l := j.mark.Lost; l.Cursor > since {
		gap(l, false, fmt.Sprintf("earlier events are not kept: the limits are %d days and %d MiB", KeepFor/(24*time.Hour), KeepBytes>>20))
	}
	if l := j.lostFrequent; l.Cursor > since && l.Wall != 0 && (since == 0 || l.Cursor >= j.first) {
		gap(l, true, "earlier events of tasks and values are not kept; hb tasks lists the tasks")
	}
	for _, list := range append([][]Record{j.stored}, j.frequent...) {
		from, _ := slices.BinarySearchFunc(list, since+1, byCursor)
		for _, rec := range list[from:] {
			if rec.Kind != "" {
				out = append(out, rec)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Record) int { return cmp.Compare(a.Cursor, b.Cursor) })
	return out
}
