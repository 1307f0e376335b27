package dispatch

import (
	"fmt"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// A task that is the only one to reserve memory on a host may start there however little is free. This
// file keeps it from such a host for a while, if another will have enough.

const (
	// roomierWait is how long a task waits for that other host, whose tasks may never end.
	roomierWait = 2 * time.Minute
	// reportWait is how long a task waits for a host's first report to this leader.
	reportWait = 15 * time.Second
)

// isUnmeasured reports whether the leader expects to hear soon how much memory the host has free.
func (h *host) isUnmeasured(now core.Instant) bool {
	return !h.known && h.state == directory.Up && h.reportsMemory() && now.Sub(h.arrived) < reportWait
}

// shunsForMemory reports whether a task is kept from a host for the memory that it has, or may have.
func (p *placement) shunsForMemory(h *host) bool {
	if p.memoryAt == 0 {
		return false
	}
	needsMemory := amountOf(ledger.NeedOn(p.spec, h.row.Offer), wire.Memory) > 0
	return needsMemory && h.isUnmeasured(p.memoryAt) || h.isShortFor(p.spec)
}

// isShortFor reports whether other programs leave the host less memory than a task reserves.
func (h *host) isShortFor(spec *wire.Spec) bool {
	wanted := amountOf(ledger.NeedOn(spec, h.row.Offer), wire.Memory)
	if wanted > h.memoryRoom() && h.memory.expires == 0 { // the free memory in its load lacks what its tasks use
		wanted -= min(wanted, h.memoryReserved())
	}
	return wanted > h.memoryRoom()
}

// roomierHosts returns the hosts that may run a task, and will have the memory for it. Those that
// have yet to report are among them.
func (m *Machine) roomierHosts(now core.Instant, p *placement) []*host {
	return m.filter(func(h *host) bool {
		if h.isUnmeasured(now) {
			return p.unfit(h) == ""
		}
		if !h.usable() || h.isShortFor(p.spec) {
			return false
		}
		why := p.objection(h)
		return why == "" || why == tooLittleDisk && !h.isTooSmallFor(now, p.payload())
	})
}

// shunShort keeps a task from the hosts that are short of memory for it, or may be, unless it has waited long enough.
func (m *Machine) shunShort(now core.Instant, p *placement) {
	most := amountOf(p.spec.Need, wire.Memory)
	if len(p.spec.Argv) == 0 { // each host may define a need of its own
		most = math.MaxUint64
	}
	mayBeShort := func(h *host) bool { return h.isUnmeasured(now) || most > h.memoryRoom() && h.isShortFor(p.spec) }
	if most == 0 || !slices.ContainsFunc(m.hosts, mayBeShort) {
		return
	}
	if now < m.roomierDeadline(now, p) && len(m.roomierHosts(now, p)) > 0 {
		p.memoryAt = now
	}
}

// roomierDeadline returns when a task takes a host that is short of memory. The elements of a list share
// one wait, because a list is let into the queue in parts.
func (m *Machine) roomierDeadline(now core.Instant, p *placement) core.Instant {
	l := m.queue.lanes[p.lane]
	if l == nil || l.shortSince == 0 {
		return core.Never
	}
	since := l.shortSince
	queued := now.Add(-time.Duration(max(0, m.opt.Wall()-p.came)))
	switch {
	case queued < m.led && since < m.led.Add(reportWait): // it was probably waiting for the last leader, too
		return max(queued.Add(roomierWait), m.led.Add(reportWait))
	case p.n == 0:
		since = max(since, p.since)
	}
	return since.Add(roomierWait)
}

// awaitsRoomier reports whether a task is kept from a host that could start it now, but is short of memory.
func (m *Machine) awaitsRoomier(p *placement) bool {
	if p.memoryAt == 0 {
		return false
	}
	anyHost := *p
	anyHost.memoryAt = 0
	return slices.ContainsFunc(m.hosts, func(h *host) bool {
		hasSlot := h.ready() || h.usable() && p.spec.Urgent
		return hasSlot && p.shunsForMemory(h) && h.hasRoom(ledger.NeedOn(p.spec, h.row.Offer), nil) && anyHost.objection(h) == ""
	})
}

// noteRoomierWait starts the timer after which l's first task, described by p, accepts a host with too little memory.
// The timer starts when such a host could run the task. Small tasks may keep that host busy for ever, so
// it also starts when the task is overdue, or has been overtaken while it lacks only free memory.
func (m *Machine) noteRoomierWait(now core.Instant, l *lane, p *placement) {
	if p.memoryAt == 0 {
		return
	}
	isPassedOver := m.overdue(now, l) || l.age.overtaken > 0 && lacksOnlyFreeMemory(p.spec, m.hosts)
	if !isPassedOver && !m.awaitsRoomier(p) {
		return
	}
	if l.shortSince == 0 {
		l.shortSince = now
	}
	m.again = min(m.again, m.roomierDeadline(now, p))
	for _, h := range m.hosts {
		if h.isUnmeasured(now) {
			m.again = min(m.again, h.arrived.Add(reportWait))
		}
	}
}

// roomierText says which hosts a task waits for, as the end of a sentence. It returns "" if the task does not wait for that reason.
func (m *Machine) roomierText(now core.Instant, p *placement) string {
	hasBegun := p.memoryAt != 0 && m.roomierDeadline(now, p) != core.Never
	if !hasBegun && !m.awaitsRoomier(p) {
		return ""
	}
	var roomier, short []string
	for _, h := range m.roomierHosts(now, p) {
		roomier = append(roomier, h.name)
	}
	for _, h := range m.hosts {
		if h.usable() && p.objection(h) == tooLittleMemory {
			short = append(short, h.name)
		}
	}
	if len(short) == 0 {
		return ""
	}
	left := min(roomierWait, m.roomierDeadline(now, p).Sub(now))
	return fmt.Sprintf("; it waits up to %s for %s, because other programs leave it too little memory on %s",
		core.FormatDuration(max(time.Second, left.Round(time.Second))), hostlist.Some(roomier), hostlist.Some(short))
}
