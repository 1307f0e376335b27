package timetable

import (
	"maps"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

const (
	// outagePoll is how often the runs are checked while a member is away, or a run has failed in part.
	outagePoll = 2 * time.Second
	// returnGrace is how long a new leader lets members return before it reports their runs.
	returnGrace = 5 * time.Second
	// fitAfter is how long a member must stay fit to count as recovered. A member that starts no tasks appears fit
	// for a while each time the leader tries it again.
	fitAfter = 15 * time.Second
)

// An outageWatch finds when the ledger has to report or end runs whose machines stay away. The log does
// not say since when a member is unfit, so each leader measures that anew.
type outageWatch struct {
	next  core.Instant // of the next check
	unfit map[uint64]period
}

// A period is when a member was first and last seen to be unfit.
type period struct{ first, last core.Instant }

func newOutageWatch(now core.Instant) outageWatch {
	return outageWatch{next: now.Add(returnGrace), unfit: map[uint64]period{}}
}

// observe takes the members that are unfit now, and returns those that have been unfit for ledger.UnfitAfter.
func (w *outageWatch) observe(now core.Instant, unfit []uint64) (lasting []uint64) {
	maps.DeleteFunc(w.unfit, func(_ uint64, p period) bool { return now.Sub(p.last) > fitAfter })
	for _, id := range unfit {
		p, known := w.unfit[id]
		if !known {
			p.first = now
		}
		p.last = now
		w.unfit[id] = p
		if now.Sub(p.first) >= ledger.UnfitAfter {
			lasting = append(lasting, id)
		}
	}
	return lasting
}

// watchOutages proposes a Release with Outages if one is due, and returns when to look again.
func (m *Machine) watchOutages(now core.Instant) core.Instant {
	w := &m.outages
	outages := ledger.Outages{Of: m.opt.Ledger()}
	if !outages.Possible() {
		return core.Never
	}
	unfit := w.observe(now, outages.Unavailable())
	if now < w.next {
		return w.next
	}
	w.next = now.Add(outagePoll)
	if outages.Due(int64(now.Add(m.clock)), unfit) {
		release := &wire.Release{Outages: true, Unfit: unfit}
		m.effects = append(m.effects, Effect{Propose: &wire.Command{Body: &wire.Command_Release{Release: release}}})
	}
	return w.next
}
