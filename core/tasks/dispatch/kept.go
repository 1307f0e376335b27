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
// should have ended by then. One member is kept at a time.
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

// keepsFrom says whether a host is kept for others than a lane's tasks.
func (m *Machine) keepsFrom(h *host, p *placement) bool {
	return m.kept.host == h && m.kept.place.lane != p.lane
}

// besideKept says whether a task is in no way of the one that its host is kept for: it ends before
// that, or fits beside it and all that has begun there since. Once there should have been room,
// what ran before counts too, because it may never end.
func (m *Machine) besideKept(p *placement, need []*wire.Amount) bool {
	h := m.kept.host
	if l := m.model.Length(p.key); l.Seconds > 0 && h.seconds(l) <= m.kept.left {
		return true
	}
	slots := h.width(need) + h.width(m.kept.need)
	own := need
	need = slices.Concat(need, m.kept.need)
	for _, g := range h.runs {
		if g.given >= m.kept.since || m.kept.left <= 0 {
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

// keepRoom keeps a member for the task that has waited longest of those that are the first of
// their lanes and need several things at once. It is one where there should be room soonest.
func (m *Machine) keepRoom(now core.Instant) {
	if m.kept.place != nil {
		return
	}
	var longest *lane
	least := int64(math.MaxInt64)
	for _, l := range m.queue.order {
		if l.tasks.len() > 0 && l.tasks.first().came <= least && m.deservesRoom(now, l) {
			longest, least = l, l.tasks.first().came
		}
	}
	if longest == nil {
		return
	}
	first, soonest := longest.tasks.first(), math.Inf(1)
	for _, h := range m.hosts {
		if !h.known || !h.usable() || longest.place.objection(h) != "" {
			continue
		}
		need := ledger.NeedOn(first.spec, h.row.Offer)
		if in := m.roomIn(now, h, need); m.kept.place == nil || in < soonest {
			m.kept, soonest = kept{place: longest.place, task: first.id, host: h, need: need, since: now, spec: first.spec}, in
		}
	}
	m.kept.until = now.Add(inTime(soonest))
}

// deservesRoom reports whether a member is to be kept for the first task of a lane. One that
// needs more than a slot deserves that when it is overdue, or sooner if no other user who waits
// has fewer slots. One with keys does when going first has not helped, because a key and a slot,
// or two keys, were never free at once.
func (m *Machine) deservesRoom(now core.Instant, l *lane) bool {
	first := l.tasks.first()
	switch {
	case l.age.overtaken == 0 || now.Sub(first.since) < patienceOf(first.spec):
		return false
	case first.spec.Leased() && l.age.overtaken >= 2*maxOvertaken && m.overdue(now, l):
		return true
	case !m.needsRoom(l) || !m.lacksRoom(l):
		return false
	}
	return m.overdue(now, l) || !slices.ContainsFunc(m.queue.order, func(o *lane) bool {
		return o.job.user.slots < l.job.user.slots && o.tasks.len() > 0 && m.mayRunSomewhere(o)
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
func (m *Machine) keepNoLonger(now core.Instant) {
	if m.kept.place == nil {
		return
	}
	t, ok := m.opt.Ledger().Task(m.kept.task)
	_, planned := m.plans[m.kept.task]
	h := m.kept.host
	if !ok || planned || t.Status != ledger.Queued || !h.usable() || m.kept.place.objection(h) != "" {
		m.kept = kept{}
		return
	}
	m.kept.left = m.kept.until.Sub(now).Seconds()
	if m.kept.spec.Leased() {
		m.reserveKeys(now)
	}
}

// reserveKeys keeps the keys of the kept task from others while its member has room. Their
// holders may never end, so the reservation lapses, after twice as long each time.
func (m *Machine) reserveKeys(now core.Instant) {
	l := m.queue.lanes[m.kept.place.lane]
	if l == nil || !m.fits(&placement{waiting: waiting{spec: m.kept.spec}, lane: l.key}, m.kept.host) {
		m.kept.ready = 0
		return
	}
	m.kept.ready = cmp.Or(m.kept.ready, now)
	if end := m.kept.ready.Add(patience << l.age.lapses); now < end {
		m.again = core.Earlier(m.again, end)
		return
	}
	m.kept, l.age = kept{}, age{since: now, lapses: min(l.age.lapses+1, 2*maxBackoff)}
}

// reservedFrom reports whether a key of a task is reserved for another.
func (m *Machine) reservedFrom(spec *wire.Spec) bool {
	return m.kept.ready != 0 && spec != m.kept.spec && shareKey(spec, m.kept.spec)
}
