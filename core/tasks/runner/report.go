package runner

import (
	"hb/core"
	"hb/core/wire"
)

// lookAtDue repeats reports.
func (m *Machine) lookAtDue(now core.Instant) {
	if now >= m.reportsDue {
		m.reportsDue = core.Never
		for _, a := range m.live {
			if now >= a.due() {
				m.reportOrGiveUp(now, a)
			}
			m.reportsDue = core.Earlier(m.reportsDue, a.due())
		}
	}
}

// writeEnds journals and reports the ends that have gathered, while others are ready to
// start: as long as every slot is in use nobody waits for the log, and one write, one
// report and one entry do for many.
func (m *Machine) writeEnds(now core.Instant) {
	if len(m.ends) == 0 || now < m.endsDue && len(m.ends) < endsMost && m.backlog() {
		return
	}
	for _, a := range m.ends {
		if a.isExec() { // its disk may be full
			m.report(now, a)
			m.move(a, reporting)
			m.changed()
			if a.noted {
				m.keepEnd(a)
			}
			continue
		}
		good := a.result.Good()
		if good {
			m.report(now, a)
		}
		if good && !a.noted {
			m.move(a, reporting)
			m.changed()
			continue
		}
		m.keepEnd(a)
	}
	m.ends, m.endsDue = m.ends[:0], core.Never
}

// keepEnd journals how an attempt ended.
func (m *Machine) keepEnd(a *attempt) {
	m.note(a)
	a.seq = m.journal(&wire.Record{Body: &wire.Record_Ended{Ended: m.done(a)}})
}

// kept takes the news that the end of an attempt is on disk.
func (m *Machine) kept(now core.Instant, a *attempt) {
	a.seq, a.kept = 0, true
	m.order(&wire.ToRunner_Release{Release: uint64(a.fence)})
	if a.phase == reporting {
		return
	}
	m.move(a, reporting)
	m.changed()
	if !a.sent {
		m.report(now, a)
	}
}

// report tells how an attempt ended, and when to tell it again.
func (m *Machine) report(now core.Instant, a *attempt) {
	if a.phase == reporting && !a.kept && a.seq == 0 {
		m.keepEnd(a) // nobody has heard the first report
	}
	a.sent = true
	a.wait = min(max(2*a.wait, reportFirst), reportMost)
	a.again = now.Add(a.wait + m.opt.Overload.Slack())
	m.reportsDue = core.Earlier(m.reportsDue, a.again)
	m.put(Report{m.done(a)})
}

// acked forgets an attempt whose end everybody knows.
func (m *Machine) acked(now core.Instant, f core.Fence) {
	a, ok := m.find(f)
	if !ok || !a.isReported() {
		return
	}
	if !a.kept { // the log has the end before the journal
		m.order(&wire.ToRunner_Release{Release: uint64(f)})
	}
	m.remove(a)
	m.forget(a)
	m.past.add(f, a.task, a.n)
}

// newLeader repeats everything that a leader should know.
func (m *Machine) newLeader(now core.Instant) {
	for _, a := range m.live {
		if a.isReported() {
			a.wait, a.again, m.reportsDue = 0, now, now
		}
	}
	m.heldSent, m.heldChanged = longAgo, true
	m.leases.Due = core.Earlier(m.leases.Due, now.Add(heldGap))
}

// changed makes Held go out soon.
func (m *Machine) changed() { m.heldChanged = true }

// heldAt is when Held is to go out.
func (m *Machine) heldAt() core.Instant {
	if m.heldChanged {
		return m.heldSent.Add(heldGap)
	}
	return m.heldDue
}

// prepares reports whether an attempt does not wait for a slot, but for its files, or is
// about to begin now that they are here. Elsewhere they would have to come anew.
func (m *Machine) prepares(a *attempt) bool {
	return a.fetching || brings(a.spec) && a.phase < handed && m.census.occupied() < m.opt.Slots
}

// sayHeld tells the leader what is here, when that is due.
func (m *Machine) sayHeld(now core.Instant) {
	if now < m.heldAt() {
		return
	}
	held := Held{Fences: m.Fences(), Memory: m.memoryRoom(now), Disk: m.disk.room}
	for _, a := range m.live {
		switch {
		case a.phase == waiting && a.shortOfMemory:
			held.ShortOfMemory = append(held.ShortOfMemory, a.fence)
		case m.lacksMemory(now, a):
			// It waits only for a measurement.
		case a.phase == intending && a.shortOfMemory:
			// It has found memory after all, and is about to start.
		case a.revocable() && !m.prepares(a):
			held.Waiting = append(held.Waiting, a.fence)
		case a.phase == running:
			held.Begun = append(held.Begun, Begun{a.fence, a.begun, a.process.StartedNanos})
		case a.phase == sending:
			held.Begun = append(held.Begun, Begun{a.fence, core.Never, a.result.StartedNanos})
			held.Sending = append(held.Sending, a.fence)
			if !a.result.Good() {
				held.Failed = append(held.Failed, a.fence)
			}
		case a.phase == reporting:
			held.Ended = append(held.Ended, a.fence)
		}
	}
	held.Stopping = m.stops
	m.heldSent, m.heldChanged, m.heldDue = now, false, core.Never
	if len(held.Fences) > 0 {
		m.heldDue = now.Add(heldEvery + m.opt.Overload.Slack())
	} else if now < m.disk.repeatUntil {
		m.heldDue = now.Add(diskRepeatEvery)
	}
	m.disk.reported = held.Disk
	m.put(held)
}
