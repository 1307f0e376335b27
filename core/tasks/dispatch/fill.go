package dispatch

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
)

// This file works through the queue, and assigns the tasks for which there is room.

// fill assigns what can be: by fair share among jobs, and by rank within one. A task that does better to wait
// for a member without a free slot lets the next one go ahead.
func (m *Machine) fill(now core.Instant) {
	m.again = core.Never
	if m.windowFull() {
		return
	}
	emptySince := m.emptySince
	if len(emptySince) > 0 {
		m.emptySince = map[*host]core.Instant{}
	}
	if len(m.queue.order) == 0 || !slices.ContainsFunc(m.hosts, (*host).ready) && !m.shortWaits() {
		return
	}
	m.free = slices.DeleteFunc(append(m.free, m.hosts...), func(h *host) bool { return !h.ready() })
	m.fills++
	m.reserveRoom(now)
	m.promoteOverdue(now)
	var jobs contest
	for _, l := range slices.Clone(m.queue.order) {
		if m.live(l) && m.worthALook(l) && m.open(now, l) {
			l.passed = 0
			jobs.enter(l)
		}
	}
	var rest []deferred
	for l := jobs.next(now); l != nil && !m.windowFull(); l = jobs.next(now) {
		open := &l.job.open
		isStale := l.place.id != l.tasks.first().id // a task has come from another lane, and is now the first
		// A task that was assigned just now may have taken its key or its room.
		goesOn := isStale || m.blocked(l.place.spec, l.place.parent) || m.mayFindRoom(l) && m.serve(now, l, &rest)
		if !goesOn && len(jobs) > 1 && !slices.ContainsFunc(m.free, (*host).ready) && !m.shortWaits() {
			break // to ask each of many jobs in its turn would cost their number squared
		}
		if goesOn && l.passed < lookahead && m.open(now, l) {
			open.sink()
		} else {
			open.pop()
		}
	}
	jobs.end()
	m.fillRest(now, rest, emptySince)
	m.fillWithSmallest(now)
	m.free = nil
	m.forgetEstimates()
}

// mayFindRoom reports whether a host with a free slot has room for the first task of an open lane. It
// costs less than a choice among all hosts.
func (m *Machine) mayFindRoom(l *lane) bool {
	return l.key.needs == "" || slices.ContainsFunc(m.free, func(h *host) bool { return m.fits(l.place, h) })
}

// serve assigns the first task of a lane, or takes it out of the way of the next. It reports
// whether it has done either.
func (m *Machine) serve(now core.Instant, l *lane, rest *[]deferred) bool {
	p := l.place
	h, r := m.pick(now, p)
	if h == nil {
		m.noteRoomierWait(now, l, p)
	}
	if h == nil && r.host == nil && !m.avoids(p) {
		return false
	}
	if h != nil && p.n > 0 && p.failures(h).Held {
		m.assign(now, p, m.takeTrial(l), h)
		return true
	}
	if h != nil && m.isSlowFor(p.parent, h) && m.serveSmallestOn(now, l, h) {
		return true
	}
	switch w := l.take(); {
	case h != nil:
		m.assign(now, p, w, h)
	case r.host == nil && w.apart == "" && (len(w.tried) > 0 || l.key.job.parent.IsZero()):
		w.apart = fmt.Sprint(w.series, len(w.tried) > 0)
		w.saved = saveAge(now, l, &w)
		m.move(w)
		m.again = min(m.again, now.Add(lookAgain))
	default:
		l.passed++
		if r.host != nil {
			w.deferred = p.deferred
		} else if len(w.tried) == 0 { // the tasks behind it are kept from the same members
			l.passed = lookahead
		}
		l.deferred++
		*rest = append(*rest, deferred{w, l, r, p.length.Seconds})
	}
	return true
}

// open says whether a lane has a task that may start now, and looks at it.
func (m *Machine) open(now core.Instant, l *lane) bool {
	m.sortBySize(l)
	for {
		if !m.live(l) {
			return false
		}
		if m.postponeAlert(now, l) {
			continue
		}
		if l.key.keys != "" || !m.keyTaken(l.tasks.first().spec) {
			break
		}
		if !m.backlog.spend(1) {
			return false
		}
		w := l.take()
		w.keys = keysOf(w.spec)
		w.saved = saveAge(now, l, &w)
		m.move(w)
	}
	if m.blocked(l.tasks.first().spec, l.tasks.first().parent) || m.awaitsTurn(l.tasks.first()) {
		return false
	}
	l.look(now, m)
	return true
}

// assign proposes that a host gets the task that was the first of a lane.
func (m *Machine) assign(now core.Instant, p *placement, w waiting, h *host) {
	m.propose(now, p, w, h)
	m.queue.lanes[p.lane].age = age{turn: now, since: now}
}

// propose proposes that a host gets a task that was taken out of its lane.
func (m *Machine) propose(now core.Instant, p *placement, w waiting, h *host) {
	delete(m.queue.in, w.ticket())
	t, _ := m.opt.Ledger().Task(w.id)
	m.put(Propose{m.plan(now, p, w.id, ledger.NextAttempt(t), h, m.reason(p, h))})
	if p.payload().size > 0 {
		m.plans[w.id].saved = saveAge(now, m.queue.lanes[p.lane], &w)
	}
}

// live drops tasks that wait no more from the head of a lane, and a lane without tasks. It parks those
// that their schedule holds back. It reports whether a waiting task is now first, which may take several slices.
func (m *Machine) live(l *lane) bool {
	for l.tasks.len() > 0 {
		first := l.tasks.items[0].ticket()
		t := ledger.OpenTask(m.opt.Ledger(), first.id)
		queued := t.GetStatus() == ledger.Queued && t.Order == first.order
		if queued && m.plans[first.id] == nil {
			run, closed := m.gateIn(l, t)
			if !closed {
				return true
			}
			if !m.backlog.spend(1) {
				return false
			}
			m.queue.parked[run] = append(m.queue.parked[run], l.take())
			continue
		}
		if !m.backlog.spend(1) {
			return false
		}
		l.take()
		delete(m.queue.in, first)
	}
	if m.queue.lanes[l.key] == l && l.deferred == 0 {
		delete(m.queue.lanes, l.key)
		m.queue.shares.add(l.job, 0, -1)
		m.queue.order = slices.DeleteFunc(m.queue.order, func(o *lane) bool { return o == l })
	}
	return false
}
