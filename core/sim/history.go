package sim

import (
	"bytes"
	"slices"
	"time"

	"hb/core"
	"hb/core/history"
	"hb/core/ledger"
	"hb/core/node"
	"hb/core/wire"
)

// fetchAgain is how often a host asks the others for records that it has missed.
const fetchAgain = 250 * time.Millisecond

// newRecords returns an empty history. It lasts until its host's disk is wiped.
func newRecords() *history.Tasks { return history.NewTasks(history.Memory()) }

// archive stores the records that have left a host's ledger.
func (h *host) archive(e node.Archive) {
	h.records.Add(ledger.Moved(e))
	h.fetchRecords()
}

// fetchRecords copies what is missing from the hosts that run, as a daemon does by calls. It does
// not go through the simulated network.
func (h *host) fetchRecords() {
	if !h.records.Fetching() {
		return
	}
	life := h.life
	h.w.after(fetchAgain, func() {
		if h.life != life || h.m == nil {
			return
		}
		for _, other := range h.w.hosts {
			after, upTo, err := h.records.Missing()
			if err == nil && after < upTo && other != h && other.m != nil {
				var export bytes.Buffer
				if err = other.records.Export(&export, after, upTo); err == nil {
					err = h.records.Import(&export)
				}
			}
			h.w.referee.check("a history can be read and written", err)
		}
		h.fetchRecords()
	})
}

// allTasks returns all tasks that the agreed log has made, without their elements.
func (r *referee) allTasks() []*wire.Task {
	var q ledger.Query
	older, err := r.records.Find(q)
	r.check("a history can be read and written", err)
	all, _, _ := q.Merge(r.ledger.View().Find(q), older)
	return all
}

// elements returns those of a task in the agreed log.
func (r *referee) elements(parent core.TaskID) []*wire.Task {
	older, err := r.records.Elements(parent, 0, ledger.MaxOpen)
	r.check("a history can be read and written", err)
	return slices.Concat(r.ledger.Elements(parent), older)
}
