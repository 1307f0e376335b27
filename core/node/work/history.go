package work

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/membership/member"
)

// This file is what a node remembers of everybody's load, for people who come after
// something has happened. It is in memory only.

// minutesKept is how many minutes a node remembers.
const minutesKept = 60

type (
	// GetLoad is answered by a LoadView.
	GetLoad struct{ request }

	// LoadView is the load of the last hour, oldest first.
	LoadView struct{ Minutes []MinuteView } // read only

	// MinuteView is what a node knew at the end of a minute.
	MinuteView struct {
		Wall    int64 // Unix nanoseconds of that end
		Queued  int   // tasks that waited for a member
		Members []MinuteLoad
	}

	// MinuteLoad is the highest stress of a member that was heard of in a minute, and the
	// tasks that it had at its end.
	MinuteLoad struct {
		ID              core.NodeID
		Stress, Running uint16
	}
)

// history is the load of the last hour.
type history struct {
	minutes []MinuteView
	next    core.Instant           // when the minute ends that goes on
	highest map[core.NodeID]uint16 // stress in it
}

// heard takes a load report into the minute that goes on.
func (h *history) heard(id core.NodeID, load core.Load) {
	if h.highest == nil {
		h.highest = map[core.NodeID]uint16{}
	}
	h.highest[id] = max(h.highest[id], load.Stress)
}

// remember ends the minute when it is over. A node steps at least every ten seconds
// (loadIdle), so that Next need not tell of it.
func (n *Part) remember() {
	h := &n.history
	if h.next == 0 {
		h.next = n.view.Now().Add(time.Minute)
	}
	if n.view.Now() < h.next {
		return
	}
	h.next = n.view.Now().Add(time.Minute)
	minute := MinuteView{Wall: n.view.Wall(), Queued: n.view.Ledger().Waiting()}
	n.view.Table().Each(func(r member.Row) bool {
		stress, heard := h.highest[r.ID]
		if last := n.view.Peer(r.ID); !heard && last.HasLoad { // in a large cluster not everybody is heard each minute
			stress, heard = last.Load.Stress, true
		}
		if heard && r.Living() {
			minute.Members = append(minute.Members, MinuteLoad{ID: r.ID, Stress: stress, Running: uint16(len(n.view.Ledger().OpenOn(r.ID)))})
		}
		return true
	})
	h.minutes = append(h.minutes[max(0, len(h.minutes)-minutesKept+1):], minute)
	clear(h.highest)
}

// loadView is what is remembered.
func (n *Part) loadView() LoadView { return LoadView{slices.Clone(n.history.minutes)} }
