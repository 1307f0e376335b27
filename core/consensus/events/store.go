package events

import (
	"encoding/json"
	"fmt"

	"hb/core"
)

// A Store keeps a journal's entries from one start of the node to the next.
type Store interface {
	// Load calls yield with all entries, by rising key. It is called once, before the node runs.
	Load(yield func(Entry)) error
	// Save applies all changes or none. It must not wait for the disk.
	Save(changes []Entry)
}

// An Entry is an encoded event under its cursor, or the mark under markKey. Saving a nil Value
// deletes the key.
type Entry struct {
	Key   uint64
	Value []byte
}

const markKey = 0

// A mark says what the stored events cover. It is saved together with every change.
type mark struct {
	Epoch core.Epoch `json:"epoch"`
	Index uint64     `json:"index"` // no event of the log up to this entry is missing without a gap
	Wall  int64      `json:"wall"`  // the time of that entry
	Count int        `json:"count"` // of the stored events
	Lost  loss       `json:"lost"`
}

// Open loads the events of earlier runs from store, which may be nil. name is the node's name, and
// start its instance number. Unreadable events are reported as a gap.
func Open(store Store, name string, start core.Instance) *Journal {
	first := uint64(start)<<InstanceBits + 1
	j := &Journal{store: store, name: name, first: first, next: first, earlier: map[Record][]uint64{}}
	if store == nil {
		return j
	}
	err := store.Load(func(e Entry) {
		rec := Record{Cursor: e.Key}
		switch {
		case e.Key == markKey && json.Unmarshal(e.Value, &j.mark) == nil:
		case e.Key != markKey && json.Unmarshal(e.Value, &rec) == nil && rec.Kind != "":
			j.stored, j.bytes = append(j.stored, rec), j.bytes+rec.size()
		default:
			j.changes = append(j.changes, Entry{Key: e.Key})
		}
	})
	if err != nil {
		j.damaged = fmt.Sprintf("stored events cannot be read: %v", err)
	} else if n := j.mark.Count - len(j.stored); n > 0 {
		j.damaged = fmt.Sprintf("%d stored events were damaged", n)
	} else if start > 2 && len(j.stored) == 0 && j.mark.Index == 0 {
		// As after an upgrade from hb 0.2. Start 1 is hb init or hb join, which sees no events.
		j.damaged = "this node has no events of its earlier starts but those that its log tells"
	}
	j.renumber()
	return j
}

// renumber moves the stored events below the first cursor of this start. They lie above it if
// the node has joined anew, and counts its starts from 1 again.
func (j *Journal) renumber() {
	if len(j.stored) == 0 || j.stored[len(j.stored)-1].Cursor < j.first {
		return
	}
	for _, rec := range j.stored {
		j.changes = append(j.changes, Entry{Key: rec.Cursor})
	}
	for i := range j.stored {
		j.stored[i].Cursor = uint64(i) + 2
		j.put(j.stored[i].Cursor, j.stored[i])
	}
	j.mark.Lost.Cursor = min(j.mark.Lost.Cursor, 1)
}

// put adds a record or the mark to the changes that the next save stores.
func (j *Journal) put(key uint64, value any) {
	if j.store == nil {
		return
	}
	data, err := json.Marshal(value)
	if err != nil {
		panic(err) // records and marks are only numbers and strings
	}
	j.changes = append(j.changes, Entry{key, data})
}

// save hands the changes to the store, with the mark.
func (j *Journal) save() {
	j.mark.Count = len(j.stored) - j.moved
	if j.put(markKey, j.mark); j.store != nil {
		j.store.Save(j.changes)
	}
	j.changes = nil
}
