package history

import (
	"encoding/binary"

	"hb/core/consensus/events"
)

// eventsBucket has the stored events under their cursors.
const eventsBucket Bucket = "events"

// Events is the events.Store in a DB.
type Events struct{ DB *DB }

// Load implements events.Store.
func (e Events) Load(yield func(events.Entry)) error {
	return e.DB.Scan(eventsBucket, nil, func(key, value []byte) bool {
		if len(key) == 8 {
			yield(events.Entry{Key: binary.BigEndian.Uint64(key), Value: value})
		}
		return true
	})
}

// Save implements events.Store.
func (e Events) Save(changes []events.Entry) {
	var b Batch
	for _, c := range changes {
		if key := binary.BigEndian.AppendUint64(nil, c.Key); c.Value == nil {
			b.Delete(eventsBucket, key)
		} else {
			b.Put(eventsBucket, key, c.Value)
		}
	}
	e.DB.Write(&b)
}
