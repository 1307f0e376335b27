package dispatch

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// The tasks of a lane are only about equal. This file finds the small ones for the hosts that
// cannot take the first.

const (
	// hiddenFor is how long a lane's first task may stand in the way of tasks with smaller needs.
	hiddenFor = 10 * time.Second
	// scanEvery is how often the lanes are searched for those.
	scanEvery = time.Second
)

// fillWithSmallest gives the slots that are still free to the smallest tasks of the lanes whose first does not fit.
func (m *Machine) fillWithSmallest(now core.Instant) {
	scansNeeds := now >= m.nextScan
	if scansNeeds {
		m.nextScan = now.Add(scanEvery)
	}
	for _, l := range slices.Clone(m.queue.order) {
		for m.hidesSmallerFiles(now, l) && m.serveSmallest(now, l, payloadSize) {
		}
		if !l.needsDiffer || l.tasks.len() < 2 {
			continue
		}
		m.again = min(m.again, m.nextScan)
		if !scansNeeds || now.Sub(l.waitsSince()) < hiddenFor {
			continue
		}
		for m.hidesSmallerNeeds(l) && m.serveSmallest(now, l, needSize) {
		}
		if l.tasks.len() > 1 && !m.isOpenSomewhere(l, l.tasks.first().spec.Need) && m.isOpenSomewhere(l, l.leastNeed) {
			m.split(now, l)
		}
	}
	if now >= m.fullUntil {
		return
	}
	for _, l := range slices.Clone(m.queue.order) { // last, because these tries would keep the slots from work that fits
		for m.hidesSmallerFiles(now, l) && m.serveMisfit(now, l) {
		}
	}
}

// isOpenSomewhere reports whether a task of a lane with the given needs would have room beside the lane's blockers.
func (m *Machine) isOpenSomewhere(l *lane, need []*wire.Amount) bool {
	p := m.plainPlacement(laneKey{}, l.tasks.first())
	return slices.ContainsFunc(m.hosts, func(h *host) bool { return h.usable() && h.isOpen(need, l.cutoff()) && p.objection(h) == "" })
}

// split moves the tasks that would have room beside a lane's blockers to a lane of their own. The blockers may
// never end, and only the first task of a lane has turns, grows overdue and gets reservations.
func (m *Machine) split(now core.Instant, l *lane) {
	var stay, leave []waiting
	isOpen := map[float64]bool{} // by needSize
	for i, w := range l.tasks.items {
		if _, known := isOpen[w.needSize]; !known {
			isOpen[w.needSize] = m.isOpenSomewhere(l, w.spec.Need)
		}
		if i > 0 && isOpen[w.needSize] && !w.alarm {
			leave = append(leave, *w)
		} else {
			stay = append(stay, *w)
		}
	}
	saved := saveAge(now, l, &stay[0])
	l.tasks.items = nil
	l.leastNeed = nil
	l.needsDiffer = false
	for _, w := range stay {
		l.noteNeed(w.spec.Need)
		l.tasks.push(w)
	}
	for _, w := range leave {
		w.needs += "<"
		w.saved = saved
		m.move(w)
	}
}

// hidesSmallerNeeds reports whether a host may have room for a task behind the first of a lane.
func (m *Machine) hidesSmallerNeeds(l *lane) bool {
	return l.tasks.len() > 1 && slices.ContainsFunc(m.free, func(h *host) bool { return h.ready() && m.hasRoomNow(h, l.leastNeed) })
}

// noteNeed records the needs of a task that comes to a lane. All tasks of a lane need the same things.
func (l *lane) noteNeed(need []*wire.Amount) {
	if l.leastNeed == nil {
		l.leastNeed = slices.Clone(need)
	}
	for i, a := range need {
		l.needsDiffer = l.needsDiffer || a.Amount != l.leastNeed[i].Amount
		if a.Amount < l.leastNeed[i].Amount {
			l.leastNeed[i] = a
		}
	}
}

// hidesSmallerFiles reports whether a host has a free slot, but no room for the files of a lane's first task.
func (m *Machine) hidesSmallerFiles(now core.Instant, l *lane) bool {
	if now >= m.fullUntil || l.tasks.len() == 0 {
		return false
	}
	first := l.tasks.items[0]
	payload := first.payload()
	if payload.size == 0 || first.target != 0 {
		return false
	}
	if !slices.ContainsFunc(m.free, func(h *host) bool { return h.ready() && h.pausesFor(now, payload) }) {
		return false
	}
	m.again = min(m.again, now.Add(scanEvery)) // the pause will end
	return true
}

func payloadSize(w *waiting) float64 { return w.payload().size }

func needSize(w *waiting) float64 { return w.needSize }

// serveSmallest assigns the smallest task behind the first of a lane, and reports whether it has.
func (m *Machine) serveSmallest(now core.Instant, l *lane, size func(*waiting) float64) bool {
	p, i := m.placeSmallest(now, l, size)
	return i > 0 && m.proposeOutOfTurn(now, p, i, m.choose(now, p, nil))
}

// serveMisfit assigns the smallest task of a lane if its files fit nowhere, and reports whether it has.
func (m *Machine) serveMisfit(now core.Instant, l *lane) bool {
	p, i := m.placeSmallest(now, l, payloadSize)
	if p == nil || !m.fitsNowhere(now, p) {
		return false
	}
	p.disksAt = 0
	return m.proposeOutOfTurn(now, p, i, m.choose(now, p, func(h *host) bool { return !h.takesMisfit(now, p.payload()) }))
}

// placeSmallest returns the placement and the index of the smallest task of a lane. It returns nil and 0
// if the lane can start nothing.
func (m *Machine) placeSmallest(now core.Instant, l *lane, size func(*waiting) float64) (*placement, int) {
	if m.windowFull() || !m.open(now, l) {
		return nil, 0
	}
	i := m.smallestOf(l, size)
	p := m.placementIn(now, l.key, *l.tasks.items[i])
	p.isBehind = i > 0
	return p, i
}

// proposeOutOfTurn assigns the task at index i of p's lane to h. The lane's first task keeps its waiting time.
// It does nothing and reports false if h is nil.
func (m *Machine) proposeOutOfTurn(now core.Instant, p *placement, i int, h *host) bool {
	if h == nil {
		return false
	}
	l := m.queue.lanes[p.lane]
	m.propose(now, p, l.tasks.remove(i), h)
	if p.n > 0 { // otherwise every line of the list would count as older than a later reservation
		l.age.turn = now
	}
	return true
}

// serveSmallestOn gives a host the smallest line of an open lane instead of the first, and reports whether it has.
func (m *Machine) serveSmallestOn(now core.Instant, l *lane, h *host) bool {
	i := m.smallestOf(l, payloadSize)
	if i == 0 {
		return false
	}
	p := m.placementIn(now, l.key, *l.tasks.items[i])
	if !m.takes(p, h) {
		return false
	}
	m.assign(now, p, l.tasks.remove(i), h)
	return true
}

// smallestOf returns the index of the smallest task of an open lane that may start out of turn. It
// returns 0 if none is smaller than the first.
func (m *Machine) smallestOf(l *lane, size func(*waiting) float64) (best int) {
	items := l.tasks.items
	least := size(items[0])
	for i := 1; i < len(items); i++ {
		w := items[i]
		s := size(w)
		if (s < least || s == least && best > 0 && before(w, items[best])) && m.mayStartOutOfTurn(w) {
			best = i
			least = s
		}
	}
	return best
}

// mayStartOutOfTurn reports whether a task still waits, and nothing but its place in its lane holds it back.
func (m *Machine) mayStartOutOfTurn(w *waiting) bool {
	t := ledger.OpenTask(m.opt.Ledger(), w.id)
	if t.GetStatus() != ledger.Queued || t.Order != w.order || m.plans[w.id] != nil {
		return false
	}
	keepsOrder := w.alarm || w.n > 0 && needsOrder(w.spec)
	return !keepsOrder && !m.isGated(t) && !m.blocked(w.spec, w.parent) && !m.awaitsTurn(*w)
}
