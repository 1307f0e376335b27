package dispatch

import (
	"cmp"
	"math"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// kept is a member that is kept for the first task of a lane, for which small ones would else never
// leave room. What would be in its way begins there only if it should end before there is room
// otherwise. So the task begins at the latest when all has ended that ran there then, or that
// should have ended by then. One member is kept at a time, and one worker of each pool.
type kept struct {
	place *placement // of the lane; nil: no member is kept
	task  core.TaskID
	host  *host
	need  []*wire.Amount
	since core.Instant
	until core.Instant // when there should be room
	left  float64      // how many seconds that is away
	// Once there is room for a task with keys, they are reserved for it, too: ready is since when.
	spec  *wire.Spec
	ready core.Instant
}

// keptFrom reports whether the host is kept for other tasks than those of a lane.
func (h *host) keptFrom(p *placement) bool {
	return h.pool.kept.host == h && h.pool.kept.place.lane != p.lane
}

// besideKept says whether a task is in no way of the one that its host is kept for: it ends before
// that, or fits beside it and all that has begun there since. Once there should have been room,
// what ran before counts too, because it may never end.
func (m *Machine) besideKept(k *kept, p *placement, need []*wire.Amount) bool {
	h := k.host
	if l := m.model.Length(p.key); l.Seconds > 0 && h.seconds(l) <= k.left {
		return true
	}
	if k.takesKeptMemory(need) {
		return false
	}
	slots := h.width(need) + h.width(k.need)
	if h.width(k.need) == 1 && !h.hasRoom(k.need, nil) {
		slots-- // the task whose end makes room will free a slot, too
	}
	own := need
	need = slices.Concat(need, k.need)
	for _, g := range h.runs {
		if g.given >= k.since || k.left <= 0 {
			slots, need = slots+g.width, append(need, g.need...)
		}
	}
	for _, p := range h.plans {
		slots, need = slots+p.width, append(need, p.need...)
	}
	if slots > h.slots() {
		return false
	}
	sums := map[string]uint64{}
	for _, a := range need {
		if sums[a.Name] += a.Amount; amountOf(own, a.Name) > 0 && sums[a.Name] > amountOf(h.row.Offer.GetHas(), a.Name) {
			return false
		}
	}
	return true
}

// keepRoom keeps a host of a pool for the task that has waited longest of those that are the first
// of their lanes, need several things at once, and may run in that pool.
func (m *Machine) keepRoom(now core.Instant, pool *pool) {
	if pool.kept.place != nil {
		return
	}
	keepable := func(l *lane, h *host) bool {
		return h.pool == pool && h.known && h.usable() && l.place.objection(h) == ""
	}
	var longest *lane
	least := int64(math.MaxInt64)
	for _, l := range m.queue.order {
		if l.tasks.len() == 0 || l.tasks.first().came > least {
			continue
		}
		if wanted := l.tasks.first().spec.Pool; wanted != "" && wanted != pool.name {
			continue
		}
		if m.deservesRoom(now, l) && slices.ContainsFunc(m.hosts, func(h *host) bool { return keepable(l, h) }) {
			longest, least = l, l.tasks.first().came
		}
	}
	if longest == nil {
		return
	}
	// The host is the one where there should be room soonest.
	first, soonest := longest.tasks.first(), math.Inf(1)
	for _, h := range m.hosts {
		if !keepable(longest, h) {
			continue
		}
		need := ledger.NeedOn(first.spec, h.row.Offer)
		if in := m.roomIn(now, h, need); pool.kept.place == nil || in < soonest {
			pool.kept, soonest = kept{place: longest.place, task: first.id, host: h, need: need, since: now, spec: first.spec}, in
		}
	}
	pool.kept.until = now.Add(inTime(soonest))
}

// deservesRoom reports whether a member is to be kept for the first task of a lane. One that
// needs more than a slot deserves that when it is overdue, or sooner if no other user who waits
// has fewer slots. One with keys does when going first has not helped, because a key and a slot,
// or two keys, were never free at once.
func (m *Machine) deservesRoom(now core.Instant, l *lane) bool {
	first := l.tasks.first()
	switch {
	case l.age.overtaken == 0:
		return false
	case now.Sub(first.since) < patienceOf(first.spec) && !m.lacksOnlyFreeMemory(l):
		return false
	case m.awaitsEarlierRun(first.parent): // it would keep the key from the run that it waits for
		return false
	case first.spec.Leased() && l.age.overtaken >= 2*maxOvertaken && m.overdue(now, l):
		return true
	case !m.needsRoom(l) || !m.lacksRoom(l):
		return false
	}
	return m.overdue(now, l) || !slices.ContainsFunc(m.queue.order, func(o *lane) bool {
		return o.key.job.user.pool == l.key.job.user.pool && o.job.user.slots < l.job.user.slots && o.tasks.len() > 0 && m.mayRunSomewhere(o)
	})
}

// mayRunSomewhere reports whether nothing but a lack of room keeps the first task of a lane waiting.
func (m *Machine) mayRunSomewhere(l *lane) bool {
	first := l.tasks.first()
	p := &placement{waiting: first, on: first.spec.On}
	only := m.only(p)
	return !m.blocked(first.spec, first.parent) && slices.ContainsFunc(m.hosts, func(h *host) bool { return m.against(p, h, only) == "" })
}

// lacksRoom says whether the first task of a lane waits for nothing but more than a free slot.
func (m *Machine) lacksRoom(l *lane) bool {
	first := l.tasks.first()
	l.place.waiting, l.place.passed = first, nil
	return !m.blocked(first.spec, first.parent) && !m.anywhere(l.place)
}

// needsRoom reports whether the first task of a lane needs more than a slot.
func (m *Machine) needsRoom(l *lane) bool {
	spec := l.tasks.first().spec
	if len(spec.Need) == 0 && len(spec.Argv) > 0 {
		return false
	}
	return slices.ContainsFunc(m.hosts, func(h *host) bool { return len(ledger.NeedOn(spec, h.row.Offer)) > 0 })
}

// keepNoLonger lets the member go once the task waits no more, or could not begin there any more.
func (m *Machine) keepNoLonger(now core.Instant, k *kept) {
	if k.place == nil {
		return
	}
	t, ok := m.opt.Ledger().Task(k.task)
	_, planned := m.plans[k.task]
	h := k.host
	if !ok || planned || t.Status != ledger.Queued || m.isGated(t) || m.awaitsEarlierRun(k.place.parent) || !h.usable() || k.place.objection(h) != "" {
		*k = kept{}
		return
	}
	k.left = k.until.Sub(now).Seconds()
	if k.spec.Leased() {
		m.reserveKeys(now, k)
	}
}

// reserveKeys keeps the keys of the kept task from others while its member has room. Their
// holders may never end, so the reservation lapses, after twice as long each time.
func (m *Machine) reserveKeys(now core.Instant, k *kept) {
	l := m.queue.lanes[k.place.lane]
	if l == nil || !m.fits(&placement{waiting: waiting{spec: k.spec}, lane: l.key}, k.host) {
		k.ready = 0
		return
	}
	k.ready = cmp.Or(k.ready, now)
	if end := k.ready.Add(patience << l.age.lapses); now < end {
		m.again = core.Earlier(m.again, end)
		return
	}
	*k, l.age = kept{}, age{since: now, lapses: min(l.age.lapses+1, 2*maxBackoff)}
}

// keyReservation returns the reservation that keeps a key of a task for another, or nil. A task for
// which keys are reserved waits for no other reservation, because two could wait for each other.
func (m *Machine) keyReservation(spec *wire.Spec) (other *kept) {
	for _, p := range m.pools {
		switch k := &p.kept; {
		case k.ready == 0:
		case k.spec == spec:
			return nil
		case shareKey(spec, k.spec):
			other = k
		}
	}
	return other
}
