package dispatch

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/estimate"
)

const (
	// maxHold is how long a task waits for a faster member, and a slot stays empty for that reason.
	maxHold = time.Minute
	// minEvidence is how many of the job's runs an empty slot takes.
	minEvidence = 2
	// lookahead is how many tasks of one lane may wait so, in one look at the queue.
	lookahead = 8
	// lookAgain is when a task that waits beside a free slot is looked at again.
	lookAgain = 250 * time.Millisecond
)

// A rival is a full host that should finish a task sooner than the free ones.
type rival struct {
	host *host
	in   float64 // seconds until it has room
}

// A deferred task has let the next ones go first, during one look at the queue.
type deferred struct {
	waiting
	lane    *lane
	rival   rival // zero if it avoids the free hosts for their failures
	seconds float64
}

// rivalOf returns the rival of a free host, if there is one, and counts the task as next there.
func (m *Machine) rivalOf(now core.Instant, p *placement, free *host) (best rival) {
	takes := p.length.Seconds * free.factor(p.length)
	limit := takes * (1 - TiePercent/100.0)
	faster := m.filter(func(h *host) bool {
		return h.known && h.usable() && h.seconds(p.length) < limit && p.objection(h) == "" && !m.fits(p, h)
	})
	if len(faster) == 0 || now.Sub(p.deferred) >= maxHold || m.outlasts(now, p, takes*p.length.Risk) {
		return best
	}
	for _, h := range faster {
		if in := m.roomIn(now, h, ledger.NeedOn(p.spec, h.row.Offer)); in+h.seconds(p.length) < limit {
			best, limit = rival{h, in}, in+h.seconds(p.length)
		}
	}
	if h := best.host; h != nil {
		for i := range min(h.width(ledger.NeedOn(p.spec, h.row.Offer)), len(h.frees)) {
			h.frees[i] += h.seconds(p.length)
		}
		slices.Sort(h.frees)
	}
	return best
}

// outlasts reports whether the work that waits with a placement, and that runs where it may, keeps
// those members busy for so many seconds. A task that ends by then delays nothing.
func (m *Machine) outlasts(now core.Instant, p *placement, seconds float64) bool {
	var work, capacity float64
	for _, l := range m.queue.order {
		if l.key.group == p.lane.group {
			work += l.work()
		}
	}
	rate := func(h *host) float64 {
		if !h.known || !h.usable() || p.objection(h) != "" {
			return 0
		}
		return 1 / p.length.Factor(h.speed, h.speed.Share())
	}
	for _, h := range m.hosts {
		capacity += float64(h.slots()) * seconds * rate(h)
	}
	for i := 0; i < len(m.hosts) && work < capacity; i++ { // a long queue spares the look at every run
		r := rate(m.hosts[i])
		for _, left := range m.slotTimes(now, m.hosts[i]) {
			work += min(left, seconds) * r
		}
	}
	return work >= capacity
}

// fillRest puts the deferred tasks back, except those that must take a slot that is still free.
// The shortest do the least harm there.
func (m *Machine) fillRest(now core.Instant, tasks []deferred, emptySince map[*host]core.Instant) {
	slices.SortStableFunc(tasks, func(a, b deferred) int {
		return cmp.Or(cmp.Compare(b.spec.Priority, a.spec.Priority), cmp.Compare(a.seconds, b.seconds))
	})
	for _, d := range tasks {
		var h *host
		p := m.placementOf(now, d.waiting)
		l := d.lane
		l.deferred--
		p.lane = l.key
		if d.rival.host != nil && !m.blocked(d.spec, d.parent) {
			m.avoid(now, p)
			h = m.choose(now, p, func(h *host) bool {
				since, was := emptySince[h]
				if !was {
					since = now
				}
				m.emptySince[h] = since
				return m.provenSlower(now, p, h, d.rival, since)
			})
		}
		if h != nil {
			m.assign(now, p, d.waiting, h)
			m.again = now // it may have hidden others of its lane
		} else {
			if l.mixed && d.apart == "" { // it must not hide the tasks of other jobs
				d.apart = fmt.Sprint(d.key.Job)
			}
			m.move(d.waiting)
			m.again = min(m.again, now.Add(lookAgain))
		}
	}
}

// provenSlower reports whether a host's slot may stay empty: even the job's shortest recent run
// there took longer than to wait for the rival and to have its longest run.
func (m *Machine) provenSlower(now core.Instant, p *placement, h *host, r rival, emptySince core.Instant) bool {
	here, shortest, _ := m.model.Runs(now, p.key, h.speed)
	there, _, longest := m.model.Runs(now.Add(-time.Hour), p.key, r.host.speed) // its runs are short, and would expire first
	for _, g := range h.runs {                                                  // one that is about as old counts before it ends
		if here == 1 && g.key == p.key && g.begun && now.Sub(g.since).Seconds() > r.in+longest {
			here++
		}
	}
	n, scaled, _ := m.model.Scaled(now, p.key, h.speed)
	if here < minEvidence {
		here, shortest = n, min(scaled, cmp.Or(shortest, scaled))
	}
	if there < minEvidence {
		there, _, longest = m.model.Scaled(now, p.key, r.host.speed)
	}
	return min(here, there) >= minEvidence && r.in+longest < shortest && now.Sub(emptySince).Seconds()+r.in < maxHold.Seconds()
}

// left returns how many seconds a run should still take. One that is overdue, or of unknown length,
// should go on for as long again.
func (m *Machine) left(now core.Instant, h *host, g *grant) float64 {
	expected := h.seconds(m.model.Length(g.key))
	if !g.begun {
		return expected
	}
	return math.Abs(expected - now.Sub(g.since).Seconds())
}

// knownLeft returns how many seconds a run should still take. It reports false if its length is unknown, or exceeded.
func (m *Machine) knownLeft(now core.Instant, h *host, g *grant) (float64, bool) {
	length := m.model.Length(g.key)
	left := h.seconds(length)
	if g.begun {
		left -= now.Sub(g.since).Seconds()
	}
	return left, isKnown(length) && left >= 0
}

// isKnown reports whether a length is an estimate in seconds.
func isKnown(l estimate.Length) bool { return l.Seconds > 0 && !l.Relative }

// slotTimes returns, sorted, the seconds until each of a host's taken slots should be free.
func (m *Machine) slotTimes(now core.Instant, h *host) []float64 {
	if h.frees != nil {
		return h.frees
	}
	for _, g := range h.runs {
		if g.begun {
			h.frees = appendTimes(h.frees, m.left(now, h, g), g.width)
		}
	}
	for _, p := range h.plans {
		h.frees = appendTimes(h.frees, p.expected, p.width)
	}
	slices.Sort(h.frees)
	m.estimated = append(m.estimated, h)
	return h.frees
}

func appendTimes(frees []float64, left float64, slots int) []float64 {
	for range slots {
		frees = append(frees, left)
	}
	return frees
}

// promise counts a task that was just assigned to a host.
func (h *host) promise(p *plan) {
	h.plans = append(h.plans, p)
	h.spare.fill = 0
	if h.room != nil {
		*h.room -= p.expected
	}
	if h.frees != nil {
		h.frees = appendTimes(h.frees, p.expected, p.width)
		slices.Sort(h.frees)
	}
}

// forgetEstimates drops what slotTimes and room have cached.
func (m *Machine) forgetEstimates() {
	for _, h := range m.estimated {
		h.frees, h.room = nil, nil
	}
	m.estimated = m.estimated[:0]
}
