package spread

import (
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/machinekit/overload"
	"hb/core/membership/member"
)

// A bulletin goes to Fanout random members every Gap while there is news. News that
// has never been sent need not wait for that: up to Ahead bulletins leave before
// their time, and are made good by one with each Gap that passes. So what few know
// is passed on from hand to hand at once, and a storm of news goes at its pace. When there
// has been news without a pause for Storm, the others leave Calmer times as seldom, and are
// fuller.
//
// Under a leader, and under overload, bulletins that only tell of arrivals are rationed:
// ArrivalBurst in a row, which is enough for one arrival, and then one every ArrivalGap. Each
// of N members would otherwise pass on each of N arrivals, which the log brings to all anyway.
//
// On an overloaded node the pause grows by the slack, and no bulletin leaves early.
const (
	Fanout = 3
	Gap    = 50 * time.Millisecond
	Ahead  = 4
	Storm  = time.Second
	Calmer = 4

	ArrivalBurst = 6
	ArrivalGap   = 2 * time.Second
)

// Haste says when bulletins leave, and to whom.
type Haste struct {
	rand *rand.Rand
	gap  time.Duration
	next core.Instant
	// ahead is how many left before their time, and are not made good.
	ahead int
	// busy is since when there has always been news.
	busy core.Instant
	// rationed is the earliest time of a bulletin that only tells of arrivals.
	rationed core.Instant
	logged   bool
	load     *overload.Gauge
	// first are told before random members: the accused.
	first []core.NodeID
	to    []member.Row // the latest receivers
	// ticking says that bulletins leave only every whole gap, news or none; idle
	// that there was none.
	ticking, idle bool
}

// NewHaste makes one that may send at once, and then every gap.
func NewHaste(r *rand.Rand, gap time.Duration, load *overload.Gauge) *Haste {
	return &Haste{rand: r, gap: gap, load: load, idle: true}
}

// NewTicking makes one that sends by a clock of its own, as programs do that
// gossip from a timer, and does not hurry where it has been idle: for experiments.
func NewTicking(r *rand.Rand, gap time.Duration) *Haste {
	return &Haste{rand: r, gap: gap, ticking: true, next: core.Instant(r.Int64N(int64(gap)))}
}

// First puts a member at the front of the next bulletin's receivers.
func (h *Haste) First(id core.NodeID) {
	if !slices.Contains(h.first, id) {
		h.first = append(h.first, id)
	}
}

// Next is when the next bulletin is due; Never without news or receivers.
func (h *Haste) Next(q *Queue, t *member.Table) core.Instant {
	if q.Empty() || t.Living() <= 1 && len(h.first) == 0 {
		return core.Never
	}
	next := h.next
	if h.hurries(q) {
		next = 0
	}
	if h.rations(q) {
		return max(next, h.rationed)
	}
	return next
}

// pause is the time until the next bulletin.
func (h *Haste) pause(now core.Instant) time.Duration {
	if h.ticking || now.Sub(h.busy) < Storm {
		return h.gap
	}
	return Calmer * h.gap
}

// SetLogged says whether there is a leader, which puts arrivals in the log.
func (h *Haste) SetLogged(logged bool) { h.logged = logged }

// rations reports whether the next bulletin is rationed.
func (h *Haste) rations(q *Queue) bool { return q.OnlyArrivals() && (h.logged || h.load.Slack() > 0) }

// hurries says that there is news which does not wait for its time.
func (h *Haste) hurries(q *Queue) bool {
	return !h.ticking && h.load.Slack() == 0 && h.ahead < Ahead && q.Fresh()
}

// Due gives the members to send a bulletin to now: none before its time or
// without news. They are valid until the next call.
func (h *Haste) Due(now core.Instant, q *Queue, t *member.Table) []member.Row {
	if h.ticking && h.idle && now > h.next { // the ticks since then found nothing to send
		h.next = h.next.Add((now.Sub(h.next)/h.gap + 1) * h.gap)
	}
	if h.idle {
		h.busy = now
	}
	h.idle = q.Empty()
	if now < h.Next(q, t) {
		return nil
	}
	if h.rations(q) {
		h.rationed = max(h.rationed, now.Add(-(ArrivalBurst-1)*ArrivalGap)).Add(ArrivalGap + h.load.Slack())
	}
	if now < h.next {
		h.ahead++
	} else {
		late := now.Sub(h.next)
		h.ahead = int(max(0, int64(h.ahead)-1-int64(late/h.gap)))
		h.next = now.Add(h.pause(now) + h.load.Slack())
	}
	to := h.to[:0]
	for _, id := range h.first {
		if row, ok := t.Get(id); ok {
			to = append(to, row)
		}
	}
	h.first = h.first[:0]
	self := t.Self().ID
	h.to = t.AppendPick(to, h.rand, Fanout, func(r member.Row) bool {
		return r.ID != self && r.Living()
	})
	return h.to
}
