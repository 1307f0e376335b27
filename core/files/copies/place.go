package copies

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
)

const (
	// StallLimit is after how long without progress a task stops waiting for its hand-over.
	StallLimit = time.Minute
	// maxBroken is how many of its uploads may break off after they have made progress. Each starts
	// from the beginning.
	maxBroken = 5
	// maxTried is how many members may fail to take a result in a round for which a caller waits.
	// For a blob that is maxRanked.
	maxTried = 5
)

// A placement is the state of a file that gets its first copies.
type placement struct {
	item    *item
	tickets []uint64 // of the callers that wait
	prefer  core.NodeID

	handOver bool
	started  bool         // it has had a slot
	progress core.Instant // from which the stall limit counts
	broken   int

	late  bool // see Place.Late
	trial trial
}

func (m *Machine) place(ev Place) {
	it := m.itemFor(ev.File)
	if it.first == nil {
		it.first = &placement{item: it, prefer: ev.Prefer, handOver: ev.HandOver, late: ev.Late, progress: m.now}
		m.placing = append(m.placing, it.first)
	}
	if len(it.first.tickets) == 0 {
		// Earlier copies may have been deleted, and the caller must not wait behind repairs.
		it.links = slices.DeleteFunc(it.links, func(l link) bool { return l.state != sending })
		it.ranked = nil
	}
	it.first.tickets = append(it.first.tickets, ev.Ticket)
	for _, id := range ev.Holders {
		if p := m.peers[id]; p != nil && id != m.roster.Self {
			it.set(p, holds)
		}
	}
	m.beginRound(it)
}

// Targets returns the members to which a Place of a result would send it first. The driver may
// relay it to them while it arrives.
func (m *Machine) Targets(f File, holders []core.NodeID) (targets []core.NodeID) {
	it := &item{File: f, first: &placement{}, ranked: m.ranking(f.Key)}
	missing := m.quota(it).copies - m.have(it).copies - len(holders)
	for _, p := range m.order(it) {
		if len(targets) < missing && !slices.Contains(holders, p.ID) {
			targets = append(targets, p.ID)
		}
	}
	return targets
}

// order returns the members in the order in which they are offered a file. If a caller waits, its
// preferred member comes first, and those that have just failed come last.
func (m *Machine) order(it *item) []*peer {
	if it.first == nil {
		return it.ranked
	}
	place := func(p *peer) int {
		switch {
		case m.now < p.failures.until:
			return 2
		case p.ID == it.first.prefer && it.Size > MaxSmall:
			return 0
		case p.ID == it.first.prefer && it.first.handOver:
			if !p.Drained {
				return 0
			}
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(it.ranked), func(a, b *peer) int { return place(a) - place(b) })
}

// delegates reports whether a file goes to one member, which makes the other copies.
func (m *Machine) delegates(it *item) bool {
	return m.opt.Worker || it.first != nil && it.first.handOver
}

// isExhausted reports whether a caller has waited for enough members that failed.
func (m *Machine) isExhausted(it *item) bool {
	limit := maxTried
	if m.opt.Kind == Blobs {
		limit = maxRanked
	}
	return it.first != nil && it.count(failed, refused) >= limit
}

func (m *Machine) isPlaced(it *item) bool {
	if m.delegates(it) && it.count(holds) == 0 {
		return false
	}
	return m.enough(it)
}

// answerPlacement answers the callers that wait for a file, if there are any.
func (m *Machine) answerPlacement(it *item, copies int, why string) {
	if it.first == nil {
		return
	}
	for _, ticket := range it.first.tickets {
		m.put(Placed{ticket, copies, why})
	}
	it.first.tickets = nil
}

// endPlacement answers the callers. Further copies of the file are repairs.
func (m *Machine) endPlacement(it *item, copies int, why string) {
	m.answerPlacement(it, copies, why)
	m.placing = slices.DeleteFunc(m.placing, func(p *placement) bool { return p == it.first })
	it.first = nil
}

func (m *Machine) cancelPlacement(ticket uint64) {
	for _, p := range m.placing {
		p.tickets = slices.DeleteFunc(p.tickets, func(t uint64) bool { return t == ticket })
	}
}

// unneeded stops making the copies of a blob, unless a caller waits for them. It does nothing if the item
// is nil. If another task needs the blob, the next scan starts the copying again.
func (m *Machine) unneeded(it *item) {
	if it == nil || it.first != nil && len(it.first.tickets) > 0 || it.Absent || m.enough(it) {
		return
	}
	m.endPlacement(it, 0, "")
	m.drop(it)
	m.scanWithin(rescanAfter)
}

// retryPlacement reports whether the callers wait for another round. If not, it ends the placement.
func (m *Machine) retryPlacement(it *item) bool {
	p := it.first
	allRefused := it.count(refused) > 0 && it.count(failed) == 0
	switch {
	case len(p.tickets) == 0:
		m.endPlacement(it, 0, "")
	case !p.handOver:
		m.endPlacement(it, m.have(it).copies, m.shortfall(it))
	case allRefused || m.isAlone():
		m.endPlacement(it, 0, m.obstacle(it))
	case p.broken >= maxBroken && !m.roster.Leaderless:
		m.endPlacement(it, 0, fmt.Sprintf("the upload broke off %d times; %s", p.broken, it.why))
	}
	return it.first != nil
}

// stallsAt returns when a caller stops waiting for a hand-over. Without a leader its task could not
// end either, so waiting costs nothing. The wait for a slot counts only while no upload gets on.
func (m *Machine) stallsAt(p *placement) core.Instant {
	switch {
	case !p.handOver || m.roster.Leaderless:
		return core.Never
	case !p.started:
		return max(p.progress, m.progress).Add(StallLimit)
	}
	return p.progress.Add(StallLimit)
}

func (m *Machine) endStalled() {
	for i := len(m.placing) - 1; i >= 0; i-- {
		if p := m.placing[i]; m.now >= m.stallsAt(p) {
			m.endPlacement(p.item, 0, fmt.Sprintf("the hand-over made no progress for %s; %s", core.FormatDuration(StallLimit), m.obstacle(p.item)))
		}
	}
}

// renewPatience starts the stall limit of all hand-overs anew.
func (m *Machine) renewPatience() {
	for _, p := range m.placing {
		p.progress = m.now
	}
}

func (m *Machine) noteStart(it *item) {
	if p := it.first; p != nil && !p.started {
		p.started, p.progress = true, max(p.progress, m.progress)
	}
}

func (m *Machine) progressed(id uint64) {
	q := m.requests.open[id]
	if q == nil || !q.delegate {
		return
	}
	q.progressed, m.progress = true, m.now
	if p := q.items[0].first; p != nil {
		p.progress = m.now
	}
}

// noteBroken handles a transfer that has failed. The files behind it try other members, or else
// each would wait for a timeout of its own.
func (m *Machine) noteBroken(q *request) {
	it := q.items[0]
	if it.first != nil && q.progressed {
		it.first.broken++
	}
	if !q.progressed && m.now.Sub(q.began) >= minPause {
		m.divert(q.lane, it.why)
	}
}
