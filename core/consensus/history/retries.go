package history

import (
	"bytes"
	"cmp"

	"hb/core"
	"hb/core/wire"
)

// Retries returns the retries of an original, in the order of their submits.
func (h *Tasks) Retries(original core.TaskID) ([]*wire.Task, error) {
	return undisturbed(h, func() ([]*wire.Task, error) {
		if err := h.Settle(); err != nil {
			return nil, err
		}
		return h.storedRetries(original)
	})
}

// storedRetries is like Retries, but ignores the records that wait for Settle. It takes no lock.
func (h *Tasks) storedRetries(original core.TaskID) (list []*wire.Task, err error) {
	failed := h.db.Scan(retriesBucket, original[:], func(entry, _ []byte) bool {
		key, found := bytes.CutPrefix(entry, original[:])
		if !found {
			return false
		}
		r := head{key: key}
		r.value, err = h.db.Get(tasksBucket, key)
		if r.value == nil {
			return err == nil // it has just been removed
		}
		var t *wire.Task
		t, err = r.task()
		list = append(list, t)
		return err == nil
	})
	if err := cmp.Or(err, failed); err != nil {
		return nil, err
	}
	return list, nil
}
