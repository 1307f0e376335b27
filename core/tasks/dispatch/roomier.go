package dispatch

import (
	"fmt"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// A task that is the only one to reserve memory on a host may start there however little is free. This
// file keeps it from such a host for a while, if another will have enough.

// roomierWait is how long a task waits for that other host, whose tasks may never end.
const roomierWait = 2 * time.Minute

// isShortFor reports whether other programs leave the host less memory than a task reserves.
func (h *host) isShortFor(spec *wire.Spec) bool {
	wanted := amountOf(ledger.NeedOn(spec, h.row.Offer), wire.Memory)
	if wanted > h.memoryRoom() && h.memory.expires == 0 { // the free memory in its load lacks what its tasks use
		wanted -= min(wanted, h.memoryReserved())
	}
	return wanted > h.memoryRoom()
}

// roomierHosts returns the hosts that may run a task, and will have the memory for it.
func (m *Machine) roomierHosts(now core.Instant, p *placement) []*host {
	return m.filter(func(h *host) bool {
		if !h.usable() || h.isShortFor(p.spec) {
			return false
		}
		why := p.objection(h)
		return why == "" || why == tooLittleDisk && !h.isTooSmallFor(now, p.parcel())
	})
}

// shunShort keeps a task from the hosts that are short of memory for it, unless it has waited long enough.
func (m *Machine) shunShort(now core.Instant, p *placement) {
	most := amountOf(p.spec.Need, wire.Memory)
	if len(p.spec.Argv) == 0 { // each host may define a need of its own
		most = math.MaxUint64
	}
	if most == 0 || !slices.ContainsFunc(m.hosts, func(h *host) bool { return most > h.memoryRoom() && h.isShortFor(p.spec) }) {
		return
	}
	p.shunsShort = now < roomierDeadline(m.queue.lanes[p.lane], p) && len(m.roomierHosts(now, p)) > 0
}

// roomierDeadline returns when a task in a lane, which may be nil, takes a host that is short of memory.
// The elements of a list share one wait, because a list is let into the queue in parts.
func roomierDeadline(l *lane, p *placement) core.Instant {
	switch {
	case l == nil || l.shortSince == 0:
		return core.Never
	case p.n > 0:
		return l.shortSince.Add(roomierWait)
	}
	return max(l.shortSince, p.since).Add(roomierWait)
}

// awaitsRoomier reports whether a task is kept from a host that could start it now, but is short of memory.
func (m *Machine) awaitsRoomier(p *placement) bool {
	if !p.shunsShort {
		return false
	}
	anyHost := *p
	anyHost.shunsShort = false
	return slices.ContainsFunc(m.hosts, func(h *host) bool {
		hasSlot := h.ready() || h.usable() && p.spec.Urgent
		return hasSlot && h.isShortFor(p.spec) && h.hasRoom(ledger.NeedOn(p.spec, h.row.Offer), nil) && anyHost.objection(h) == ""
	})
}

// noteRoomierWait starts the wait of a lane whose first task has found no host, if it awaits a roomier one.
// An overdue task does so even if small tasks never leave it room on the host that is short.
func (m *Machine) noteRoomierWait(now core.Instant, l *lane) {
	if !l.place.shunsShort || !m.overdue(now, l) && !m.awaitsRoomier(l.place) {
		return
	}
	if l.shortSince == 0 {
		l.shortSince = now
	}
	m.again = min(m.again, roomierDeadline(l, l.place))
}

// roomierText says which hosts a task waits for, as the end of a sentence.
func (m *Machine) roomierText(now core.Instant, p *placement) string {
	var roomier, short []string
	for _, h := range m.roomierHosts(now, p) {
		roomier = append(roomier, h.name)
	}
	for _, h := range m.hosts {
		if h.usable() && p.objection(h) == tooLittleMemory {
			short = append(short, h.name)
		}
	}
	left := min(roomierWait, roomierDeadline(m.queue.lanes[p.lane], p).Sub(now))
	return fmt.Sprintf("; it waits up to %s for %s, because other programs leave it too little memory on %s",
		core.FormatDuration(max(time.Second, left.Round(time.Second))), hostlist.Some(roomier), hostlist.Some(short))
}
