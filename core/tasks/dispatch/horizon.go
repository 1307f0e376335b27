package dispatch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// horizon is when everything that waits with a placement, and what runs where it may, would be done
// if it could be cut at will: what is done by then delays nothing, wherever it runs.
type horizon struct {
	in    float64 // so many seconds
	speed float64 // how many seconds of tasks, as on an ordinary member, are done in one
}

// before says whether a task that should take so long may well end after the horizon. If all of its
// name take longer than is thought, the horizon is further away, too.
func (z horizon) before(takes float64, e estimate) bool {
	if e.begun && z.speed > 0 {
		return takes*e.risk*oddRun > z.in+(e.risk-1)*e.alike/z.speed
	}
	return takes*e.risk > z.in
}

// tally is the work there is, and what can be done of it in a second: of slots first, then of
// whatever tasks need.
type tally struct {
	names       []string
	work, speed []float64
}

func (t *tally) reset() {
	t.names, t.work, t.speed = append(t.names[:0], ""), append(t.work[:0], 0), append(t.speed[:0], 0)
}

// need counts tasks that take so many seconds together, each with these needs.
func (t *tally) need(seconds float64, need []*wire.Amount) {
	t.work[0] += seconds
	for _, a := range need {
		at := slices.Index(t.names, a.Name)
		if at < 0 {
			at, t.names, t.work, t.speed = len(t.names), append(t.names, a.Name), append(t.work, 0), append(t.speed, 0)
		}
		t.work[at] += seconds * float64(a.Amount)
	}
}

// in is when the last of all that is done.
func (t *tally) in() (longest float64) {
	for i, work := range t.work {
		if t.speed[i] > 0 {
			longest = max(longest, work/t.speed[i])
		}
	}
	return longest
}

// horizon finds it, once in each look at the queue. Each slot idles at the end for half of the
// shortest task, on average, but for no more than its share of what waits; and members on which not
// even that would be done by then take no part.
func (m *Machine) horizon(now core.Instant, p *placement) horizon {
	if z, known := m.horizons[p.group]; known {
		return z
	}
	t := &m.tally
	t.reset()
	least := m.queue.demand(p.group, m.history.second(), t)
	slots := 0
	for _, h := range m.hosts {
		slots += h.slots()
	}
	least = min(least, t.work[0]/float64(max(1, slots)))
	able, slowest := m.able[:0], math.Inf(1)
	for _, h := range m.hosts {
		if !h.known || h.lost || h.state != ledger.Up || h.slots() == 0 || p.unfit(h) != "" {
			continue
		}
		t.work[0] += max(0, h.endSum-float64(h.endCount)*seconds(now)) * h.rate()
		t.addRuns(now, h)
		t.addHost(h, least, 1)
		able, slowest = append(able, h), min(slowest, h.rate())
	}
	if m.able = able; least > t.in()*slowest {
		slices.SortFunc(able, func(a, b *host) int { return cmp.Compare(a.rate(), b.rate()) })
		for _, h := range able[:len(able)-1] {
			if least <= t.in()*h.rate() {
				break
			}
			t.addHost(h, least, -1)
		}
	}
	z := horizon{t.in(), t.speed[0]}
	m.horizons[p.group] = z
	return z
}

// rate is how many seconds of a task, as on an ordinary member, a slot does in one.
func (h *host) rate() float64 { return h.share() / h.slowness() }

// addHost counts what a host can do, or takes it out again (-1).
func (t *tally) addHost(h *host, least, by float64) {
	slots := by * float64(h.slots())
	t.work[0] += slots * least / 2
	t.speed[0] += slots * h.rate()
	for i, name := range t.names[1:] {
		t.speed[i+1] += by * float64(amountOf(h.row.Offer.GetHas(), name)) * h.rate()
	}
}

// addRuns counts what the runs of a host have for as long as they should go on, besides slots.
func (t *tally) addRuns(now core.Instant, h *host) {
	if len(t.names) == 1 {
		return
	}
	for _, g := range h.runs {
		for _, a := range g.need {
			if at := slices.Index(t.names, a.Name); at > 0 && g.expected > 0 {
				t.work[at] += g.left(now) * h.rate() * float64(a.Amount)
			}
		}
	}
}

func seconds(t core.Instant) float64 { return float64(t) / float64(time.Second) }
