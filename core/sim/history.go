package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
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

// checkArchiving moves all ended tasks from a copy of the agreed ledger to a history of each
// member. A run is too short to fill the ledger, so few of them get there by themselves.
func (r *referee) checkArchiving() error {
	if r.ledger == nil || r.ledger.Features() < core.FeaturesHistory {
		return nil
	}
	state, err := ledger.Decode(r.ledger.Encode())
	if err != nil {
		return err
	}
	expire := &wire.Expire{}
	for t := range state.View().All() {
		if t.N == 0 && ledger.IsFinal(t.Status) {
			expire.Tasks = append(expire.Tasks, t.Id)
		}
	}
	state.Apply(state.Applied()+1, &wire.Entry{WallNanos: state.Wall(), Commands: []*wire.Command{{Body: &wire.Command_Expire{Expire: expire}}}})
	moved, _ := state.TakeMoved()
	for _, self := range slices.Sorted(maps.Values(r.who)) {
		records := newRecords()
		records.SetSelf(self)
		records.Add(moved)
		for _, id := range expire.Tasks {
			got, err := records.Task(core.TaskID(id))
			if err != nil {
				return err
			}
			if want, _ := r.ledger.Task(core.TaskID(id)); !proto.Equal(got, want) {
				return fmt.Errorf("the ledger has %v, the history of %v has %v", want, self, got)
			}
		}
	}
	return nil
}
