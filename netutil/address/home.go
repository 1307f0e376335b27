package address

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// maxHomes bounds the addresses to which a node would return; the oldest is dropped.
	maxHomes = 8
	// returnWindows is for how many windows peers must reach an address before a node returns to it.
	returnWindows = 3
	// maxReturnDoublings limits how often that wait is doubled.
	maxReturnDoublings = 8
	// settledAfter is how long a node must stay after a return for the wait to be reset.
	settledAfter = time.Hour
	// maxProbePause is the longest pause, in windows, after peers did not reach an address.
	maxProbePause = 8
)

// Homes are the addresses at which peers reached a node until it was forced off them. It
// returns to one, the oldest first, once peers have dialled it there for a while. That wait
// doubles with each return, so a link that comes and goes is tried ever more seldom.
type Homes struct {
	Addrs   []netip.Addr `json:"addresses,omitempty"`
	Returns int          `json:"returns,omitempty"` // since the node last stayed for settledAfter

	present []netip.Addr  // those of Addrs that the machine has
	reached netip.Addr    // the one that peers reach
	since   time.Duration // when they began to
	misses  int           // probes in a row that reached none
	probe   time.Duration // when the next probe is due
	moved   time.Duration // when the node last moved or started
	away    bool          // its last move was not a return
}

// Due returns the addresses that peers should be asked to dial now, the best first. The answer
// belongs in Evidence.Home.
func (h *Homes) Due(now time.Duration) []netip.Addr {
	if now < h.probe {
		return nil
	}
	return h.present
}

// Waiting reports whether the machine has an address to which the node would return.
func (h *Homes) Waiting() bool { return len(h.present) > 0 }

// step returns the address to return to now, or the zero Addr.
func (h *Homes) step(now time.Duration, local localAddrs, e Evidence) netip.Addr {
	if h.moved == 0 {
		h.moved, h.away = now, len(h.Addrs) > 0
	}
	if !h.away && now-h.moved >= settledAfter {
		h.Returns = 0
	}
	probed := len(h.Due(now)) > 0
	h.present = slices.DeleteFunc(slices.Clone(h.Addrs), func(a netip.Addr) bool {
		l, here := local.find(a)
		return !here || l.rank > rankExtra
	})
	switch {
	case len(h.present) == 0:
		h.reached, h.misses, h.probe = netip.Addr{}, 0, 0
	case !probed:
	case !slices.Contains(h.present, e.Home):
		h.reached, h.probe = netip.Addr{}, now+time.Duration(h.misses/2)*e.Window
		h.misses = min(h.misses+1, 2*maxProbePause)
	case e.Home != h.reached:
		h.reached, h.since, h.misses = e.Home, now, 0
	case now-h.since >= returnWindows*e.Window<<min(max(h.Returns, 0), maxReturnDoublings):
		return h.reached
	}
	return netip.Addr{}
}

// record notes a move, and reports whether it is a return. From is the zero Addr unless the
// node should come back there.
func (h *Homes) record(now time.Duration, from, to netip.Addr) bool {
	*h = Homes{Addrs: h.Addrs, Returns: h.Returns, moved: now}
	if i := slices.Index(h.Addrs, to); i >= 0 {
		h.Addrs, h.Returns = h.Addrs[:i:i], h.Returns+1
		return true
	}
	h.away = true
	if from.IsValid() && !slices.Contains(h.Addrs, from) {
		h.Addrs = append(slices.Clone(h.Addrs[max(len(h.Addrs)-maxHomes+1, 0):]), from)
	}
	return false
}
