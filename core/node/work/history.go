package work

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/membership/member"
)

// maxMinutes is how many minutes of load a node remembers.
const maxMinutes = 60

// GetLoad asks what this node remembers of the members' loads. Its answer is a [LoadView].
type GetLoad struct{ request }

// A LoadView holds the minutes of the last hour, oldest first. They must not be changed.
type LoadView struct{ Minutes []MinuteView }

// A MinuteView is what a node knew at the end of a minute.
type MinuteView struct {
	Wall    int64 // the end of the minute, as Unix time in nanoseconds
	Queued  int   // tasks that waited for a member
	Members []MinuteLoad
}

// A MinuteLoad holds the highest stress that a member reported in a minute, and the number
// of its open attempts at the end of that minute.
type MinuteLoad struct {
	ID              core.NodeID
	Stress, Running uint16
}

// A loadHistory holds the loads of the last hour, so that an operator can look into an
// incident afterwards. It is kept in memory only.
type loadHistory struct {
	minutes []MinuteView
	end     core.Instant           // of the current minute; 0 before the first
	peak    map[core.NodeID]uint16 // the highest stress in the current minute
}

// observe adds a load report to the current minute.
func (h *loadHistory) observe(id core.NodeID, load core.Load) {
	h.peak[id] = max(h.peak[id], load.Stress)
}

func (h *loadHistory) view() LoadView { return LoadView{slices.Clone(h.minutes)} }

// advanceHistory records the current minute if it is over. It needs no timer of its own,
// because load reports wake the node every cluster.LoadInterval.
func (p *Part) advanceHistory() {
	h, now := &p.history, p.view.Now()
	if h.end == 0 {
		h.end = now.Add(time.Minute)
	}
	if now < h.end {
		return
	}
	h.end = now.Add(time.Minute)
	state := p.view.Ledger()
	minute := MinuteView{Wall: p.view.Wall(), Queued: state.Waiting()}
	p.view.Table().Each(func(r member.Row) bool {
		stress, known := h.peak[r.ID]
		if peer := p.view.Peer(r.ID); !known && peer.HasLoad { // in a large cluster, not every member is heard each minute
			stress, known = peer.Load.Stress, true
		}
		if known && r.Living() {
			minute.Members = append(minute.Members, MinuteLoad{ID: r.ID, Stress: stress, Running: uint16(len(state.OpenOn(r.ID)))})
		}
		return true
	})
	h.minutes = append(h.minutes[max(0, len(h.minutes)-maxMinutes+1):], minute)
	clear(h.peak)
}
