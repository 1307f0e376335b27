package dispatch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

// This file decides which tasks get a reservation, and on which hosts.

const (
	// searchEvery is how often all hosts with a free slot are considered for reservations. In between, only
	// those on which a task has just ended are.
	searchEvery = time.Second
	// secondMargin is added to twice the expected wait for room. After that, a second host may be reserved.
	secondMargin = 10 * time.Second
)

// reserveRoom reviews the reservations and makes new ones. It must precede the placing of tasks, or
// small ones would take the room that has just come free.
func (m *Machine) reserveRoom(now core.Instant) {
	hosts := m.freed
	if now >= m.nextSearch {
		hosts = append(hosts, m.free...)
		m.nextSearch = now.Add(searchEvery)
	}
	for _, pool := range m.pools {
		m.reviewReservations(now, pool)
		inPool := slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return h.pool != pool })
		if len(inPool) > 0 {
			m.reserveIn(now, pool, inPool)
		}
	}
	for _, h := range m.freed {
		h.isFreed = false
	}
	m.freed = nil
}

// noteFreed records that a task has left a host.
func (m *Machine) noteFreed(h *host) {
	if !h.isFreed {
		h.isFreed = true
		m.freed = append(m.freed, h)
	}
}

// reserveIn makes a reservation in a pool for each job's oldest task that deserves one, and could use one of the
// given hosts. A task waits while an older one of its job has a reservation, unless that has taken too long.
func (m *Machine) reserveIn(now core.Instant, pool *pool, hosts []*host) {
	served := map[*jobShare]int64{} // when the oldest task with such a reservation came
	for _, r := range pool.reservations {
		if l := m.queue.lanes[r.lane]; l != nil && !r.allowsSecond(now) {
			served[l.job] = min(cmp.Or(served[l.job], math.MaxInt64), r.task.came)
		}
	}
	var oldest []*lane // one for each job
	for _, l := range m.queue.order {
		if l.age.overtaken == 0 || l.tasks.len() == 0 {
			continue
		}
		if first := l.tasks.items[0]; l.shortSince == 0 && lacksOnlyFreeMemory(first.spec, hosts) {
			m.noteRoomierWait(now, l, m.placementIn(now, l.key, *first)) // it can reserve a host with too little memory only after this wait
		}
		if came, isServed := served[l.job]; isServed && came <= l.tasks.items[0].came {
			continue
		}
		i := slices.IndexFunc(oldest, func(other *lane) bool { return other.job == l.job })
		if i >= 0 && oldest[i].tasks.first().came <= l.tasks.first().came || !m.deservesRoom(now, l, hosts) {
			continue
		}
		if i >= 0 {
			oldest[i] = l
		} else {
			oldest = append(oldest, l)
		}
	}
	slices.SortStableFunc(oldest, longerWaiting)
	for _, l := range oldest {
		m.reserve(now, pool, l)
	}
}

// allowsSecond reports whether r has lasted so long that its job may reserve another host. To limit a job
// to two hosts, it reports false if the job has another reservation.
func (r *reservation) allowsSecond(now core.Instant) bool {
	isSibling := func(other *reservation) bool { return other != r && other.lane.job == r.lane.job }
	return now >= r.secondAt && !slices.ContainsFunc(r.host.pool.reservations, isSibling)
}

// deservesRoom reports whether one of the hosts is to be reserved for the first task of a lane. A task that
// needs more than a slot deserves that when it is overdue, or sooner if no other user who waits
// has fewer slots. One with keys does when going first has not helped, because a key and a slot,
// or two keys, were never free at once.
func (m *Machine) deservesRoom(now core.Instant, l *lane, hosts []*host) bool {
	first := l.tasks.first()
	needsKeys := first.spec.Leased() && l.age.overtaken >= 2*maxOvertaken && m.overdue(now, l)
	if !needsKeys && !m.needsRoom(l) {
		return false
	}
	// By the offers, a task that lacks only free memory has its turn already.
	isPatient := now.Sub(first.since) < patienceOf(first.spec)
	if isPatient && l.shortSince == 0 && !lacksOnlyFreeMemory(first.spec, hosts) {
		return false
	}
	plain := m.plainPlacement(l.key, first)
	if !slices.ContainsFunc(hosts, func(h *host) bool { return m.mayReserve(now, l, &plain, h) }) {
		return false
	}
	if m.awaitsEarlierRun(first.parent) { // it would keep the key from the run that it waits for
		return false
	}
	p := m.placementIn(now, l.key, first)
	if !slices.ContainsFunc(hosts, func(h *host) bool { return m.mayReserve(now, l, p, h) }) {
		return false
	}
	if needsKeys {
		return true
	}
	if m.blocked(first.spec, first.parent) || m.anywhere(p) {
		return false
	}
	return m.overdue(now, l) || !m.hasPoorerUser(l)
}

// hasPoorerUser reports whether a user with fewer slots than that of a lane waits for room.
func (m *Machine) hasPoorerUser(l *lane) bool {
	return slices.ContainsFunc(m.queue.order, func(other *lane) bool {
		isPoorer := other.key.job.user.pool == l.key.job.user.pool && other.job.user.slots < l.job.user.slots
		return isPoorer && other.tasks.len() > 0 && m.mayRunSomewhere(other)
	})
}

// mayReserve reports whether a host can be reserved for the first task of a lane, which p describes.
func (m *Machine) mayReserve(now core.Instant, l *lane, p *placement, h *host) bool {
	if !h.known || !h.usable() || slices.ContainsFunc(h.reservations, func(r *reservation) bool { return r.lane == l.key }) {
		return false
	}
	if h.isTooSmallFor(now, p.payload()) {
		return false
	}
	need := ledger.NeedOn(p.spec, h.row.Offer)
	return h.isOpen(need, l.cutoff()) && p.objection(h) == "" && m.reservationAgainst(p, h, need) == nil
}

// cutoff returns the time up to which the granted runs are blockers of the lane's first task.
func (l *lane) cutoff() core.Instant { return max(l.waitsSince(), l.age.cutoff) }

// reserve reserves the host of a pool on which there should be room soonest for the first task of a lane.
func (m *Machine) reserve(now core.Instant, pool *pool, l *lane) {
	p := m.placementIn(now, l.key, l.tasks.first())
	var best *host
	soonest := math.Inf(1)
	for _, h := range m.hosts {
		if h.pool != pool || !m.mayReserve(now, l, p, h) {
			continue
		}
		in := m.roomIn(now, h, ledger.NeedOn(p.spec, h.row.Offer))
		if best == nil || in < soonest {
			best = h
			soonest = in
		}
	}
	if best == nil {
		return
	}
	r := &reservation{
		task:     l.tasks.first(),
		lane:     l.key,
		host:     best,
		need:     ledger.NeedOn(p.spec, best.row.Offer),
		made:     now,
		cutoff:   l.cutoff(),
		expires:  now.Add(m.holdTime(now, best, l.cutoff(), l.age.expiries)),
		secondAt: now.Add(min(m.holdTime(now, best, 0, 0), 2*inTime(soonest)+secondMargin)),
	}
	if m.review(now, r) {
		best.reservations = append(best.reservations, r)
		pool.reservations = append(pool.reservations, r)
	}
}

// mayRunSomewhere reports whether nothing but a lack of room keeps the first task of a lane waiting.
func (m *Machine) mayRunSomewhere(l *lane) bool {
	first := l.tasks.first()
	p := new(m.plainPlacement(laneKey{}, first))
	only := m.only(p)
	return !m.blocked(first.spec, first.parent) && slices.ContainsFunc(m.hosts, func(h *host) bool { return m.against(p, h, only) == "" })
}

// needsRoom reports whether the first task of a lane needs more than a slot.
func (m *Machine) needsRoom(l *lane) bool {
	spec := l.tasks.first().spec
	if len(spec.Need) == 0 && len(spec.Argv) > 0 {
		return false
	}
	return slices.ContainsFunc(m.hosts, func(h *host) bool { return len(ledger.NeedOn(spec, h.row.Offer)) > 0 })
}
