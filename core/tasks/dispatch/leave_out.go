package dispatch

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file ends the elements of --all whose machines are up, but take no tasks.

// unfitPatience is how long a machine may take no tasks before it counts like one that is down.
const unfitPatience = 10 * time.Second

// noteFitness records since when the host takes no tasks.
func (h *host) noteFitness(now core.Instant) {
	unfit := h.state == directory.Up && (h.slots() == 0 || h.impaired != "")
	if unfit && !h.unfit {
		h.unfitSince = now
	}
	h.unfit = unfit
}

// leaveOutUnfit ends the elements that could start now, if only their machines took tasks. A rolling
// run has its own rules for that.
func (m *Machine) leaveOutUnfit(now core.Instant) {
	if m.opt.Ledger().Features() < core.FeaturesEachMachine {
		return
	}
	waitsForUnfit := func(w waiting) bool {
		h := m.byID[w.target]
		return h != nil && h.unfit && w.spec.Turns == nil
	}
	for _, l := range m.lanesOf(waitsForUnfit) {
		w := l.tasks.first()
		h := m.byID[w.target]
		due := h.unfitSince.Add(unfitPatience + startSlacks*m.opt.Overload.Slack())
		if now < due {
			m.again = min(m.again, due)
		} else if !m.blocked(w.spec, w.parent) {
			m.leaveOut(now, l, "taking no tasks: "+cmp.Or(h.impaired, "hb doctor there says why"))
		}
	}
}

// lanesOf returns the lanes whose first task matches, and still waits.
func (m *Machine) lanesOf(match func(waiting) bool) (lanes []*lane) {
	for _, l := range m.queue.order {
		if l.tasks.len() > 0 && match(l.tasks.first()) {
			lanes = append(lanes, l)
		}
	}
	return slices.DeleteFunc(lanes, func(l *lane) bool { return !m.live(l) || !match(l.tasks.first()) })
}

// leaveOut proposes to end the first task of a lane. Why completes the sentence "the machine is".
func (m *Machine) leaveOut(now core.Instant, l *lane, why string) {
	id := l.tasks.first().id
	m.put(Propose{&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: id[:], Reason: why, LeaveOut: true}}}})
	m.postpone(l, now.Add(ReplanAfter))
}

// postpone sets the first task of a lane aside.
func (m *Machine) postpone(l *lane, until core.Instant) {
	w := l.take()
	w.until = until
	m.queue.aside.push(w)
}
