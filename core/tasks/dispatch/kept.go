package dispatch

import (
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A member is kept for a task that waits for room after keepAfter, or after keepAfterHigh if its
// priority is high. See deservesRoom.
const (
	keepAfter     = time.Minute
	keepAfterHigh = 10 * time.Second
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
}

// keepsFrom says whether a host is kept for others than a lane's tasks.
func (m *Machine) keepsFrom(h *host, p *placement) bool {
	return m.kept.host == h && m.kept.place.lane != p.lane
}

// besideKept says whether a task is in no way of the one that its host is kept for: it ends before
// that, or fits beside it and all that has begun there since.
func (m *Machine) besideKept(spec *wire.Spec, need []*wire.Amount) bool {
	h := m.kept.host
	if takes := m.expected(h, spec); takes > 0 && takes <= m.kept.left {
		return true
	}
	slots := h.width(need) + h.width(m.kept.need)
	need = slices.Concat(need, m.kept.need)
	for _, g := range h.runs {
		if g.given >= m.kept.since {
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
		if sums[a.Name] += a.Amount; sums[a.Name] > amountOf(h.row.Offer.GetHas(), a.Name) {
			return false
		}
	}
	return true
}

// keepRoom keeps a member for the task that has waited longest of those that need more than a
// slot and are the first of their lanes. It is one where there should be room soonest.
func (m *Machine) keepRoom(now core.Instant) {
	if m.kept.place != nil {
		return
	}
	var longest *lane
	least := int64(math.MaxInt64)
	for _, l := range m.queue.order {
		if l.tasks.len() > 0 && l.tasks.first().came <= least && m.needsRoom(l) && m.deservesRoom(now, l) && m.lacksRoom(l) {
			longest, least = l, l.tasks.first().came
		}
	}
	if longest == nil {
		return
	}
	first, soonest := longest.tasks.first(), math.Inf(1)
	for _, h := range m.hosts {
		if !h.known || h.lost || h.state != ledger.Up || h.slots() == 0 || longest.place.objection(h) != "" {
			continue
		}
		need := ledger.NeedOn(first.spec, h.row.Offer)
		if in := m.roomIn(now, h, need); m.kept.place == nil || in < soonest {
			m.kept, soonest = kept{place: longest.place, task: first.id, host: h, need: need, since: now}, in
		}
	}
	m.kept.until = now.Add(inTime(soonest))
}

// deservesRoom reports whether the first task of a lane has been passed over for long enough.
// Within its job, a task that came keepAfter later must have begun: earlier ones were in line
// before it. Other jobs and lower priorities may go first only for so long. No member is kept for
// a user who has more slots than another who waits.
func (m *Machine) deservesRoom(now core.Instant, l *lane) bool {
	first, job, shares := l.tasks.first(), l.job, &m.queue.shares
	patience := keepAfter
	if first.spec.Priority > 0 {
		patience = keepAfterHigh
	}
	others := job.served < shares.turn || job.slots > 0 && job.priority < first.spec.Priority
	if job.newest < first.came+int64(keepAfter) && (!others || now.Sub(first.since) < patience) {
		return false
	}
	return !slices.ContainsFunc(m.queue.order, func(o *lane) bool {
		return o.job.user.slots < job.user.slots && o.tasks.len() > 0 && m.mayRunSomewhere(o)
	})
}

// mayRunSomewhere reports whether nothing but a lack of room keeps the first task of a lane waiting.
func (m *Machine) mayRunSomewhere(l *lane) bool {
	first := l.tasks.first()
	p := newPlacement(first.spec)
	p.target = first.target
	only := m.only(p)
	return !m.blocked(first.spec, first.parent) && slices.ContainsFunc(m.hosts, func(h *host) bool { return m.against(p, h, only) == "" })
}

// lacksRoom says whether the first task of a lane waits for nothing but more than a free slot.
func (m *Machine) lacksRoom(l *lane) bool {
	first := l.tasks.first()
	l.place.spec, l.place.tried, l.place.passed = first.spec, nil, nil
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
	if !ok || planned || t.Status != ledger.Queued || h.lost || h.state != ledger.Up || h.slots() == 0 || m.kept.place.objection(h) != "" {
		m.kept = kept{}
		return
	}
	m.kept.left = seconds(m.kept.until) - seconds(now)
}
