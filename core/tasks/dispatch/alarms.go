package dispatch

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

const (
	// reserveSlots is how many alarms a member runs in addition to its slots.
	reserveSlots = 4
	// reservePerUser is how many of them one user may have, each for another job. An alarm that
	// hangs thus blocks neither other users nor its owner's other alarm.
	reservePerUser = 2
	// urgentSlots is how many urgent tasks a member runs in addition to its slots and its alarms.
	urgentSlots = 4

	// alertPatience is how long an alert waits for an older one, and alertPoll how often it checks.
	alertPatience = 15 * time.Second
	alertPoll     = 500 * time.Millisecond
)

// isAlarm reports whether a task is a failure hook, or belongs to a schedule that waits for a
// failure or a recovery.
func isAlarm(l *ledger.State, t *wire.Task) bool {
	if t.N > 0 {
		t, _ = l.Task(core.TaskID(t.Parent))
	}
	if t.GetSchedule() == "" {
		return t.GetCause() != 0
	}
	sc, _ := l.Schedule(t.Schedule)
	return ledger.IsAlarmSchedule(sc)
}

// awaitsOlderAlert reports whether a queued alert still waits for an older alert that it contradicts. The
// older alert has alertPatience to start, and as long again to end.
func (m *Machine) awaitsOlderAlert(t *wire.Task) bool {
	return slices.ContainsFunc(ledger.Runs{Of: m.opt.Ledger()}.Contradicted(t), func(older *wire.Task) bool {
		since := max(t.SubmittedNanos, ledger.OpenAttempt(older).GetGrantedNanos())
		waited := time.Duration(m.opt.Wall() - since).Abs() // a clock that is set back must not extend the wait
		return waited < alertPatience || m.plans[core.TaskID(older.Id)] != nil
	})
}

// postponeAlert sets the first task of a lane aside if it awaits an older alert, and reports whether it does.
func (m *Machine) postponeAlert(now core.Instant, l *lane) bool {
	if !l.tasks.first().alarm {
		return false
	}
	t, _ := m.opt.Ledger().Task(l.tasks.first().id)
	if !m.awaitsOlderAlert(t) {
		return false
	}
	m.postpone(l, now.Add(alertPoll))
	return true
}

// fillReserve assigns the alarms and urgent tasks for which no slot was free. Users take turns, however
// many slots they hold: the one whose jobs hang has the most.
func (m *Machine) fillReserve(now core.Instant) {
	var lanes []*lane
	for _, l := range m.queue.order {
		if l.tasks.len() > 0 && (l.tasks.first().alarm || l.tasks.first().spec.Urgent) {
			lanes = append(lanes, l)
		}
	}
	for len(lanes) > 0 {
		slices.SortStableFunc(lanes, func(a, b *lane) int {
			return cmp.Or(cmp.Compare(a.job.user.served, b.job.user.served), cmp.Compare(a.job.served, b.job.served))
		})
		for len(lanes) > 0 && !m.assignReserve(now, lanes[0]) {
			lanes = lanes[1:]
		}
	}
}

// assignReserve gives the first task of a lane a slot of the reserve, and reports whether it could.
func (m *Machine) assignReserve(now core.Instant, l *lane) bool {
	if !m.open(now, l) {
		return false
	}
	p, only := l.place, m.only(l.place)
	if !p.alarm {
		m.avoid(now, p)
		p.passed, p.avoided = nil, nil // the preference below covers these
	}
	hosts := m.filter(func(h *host) bool {
		need := ledger.NeedOn(p.spec, h.row.Offer)
		if !p.alarm && !h.hasMemory(need, nil) {
			return false
		}
		return h.reserveAdmits(l.job, p.spec.Urgent) && m.against(p, h, only) == "" && h.spares(need, nil)
	})
	hosts = prefer(hosts, func(h *host) bool { return now >= h.steady })
	h := m.draw(prefer(hosts, func(h *host) bool { return !slices.Contains(p.tried, h.id) }))
	if h == nil {
		m.noteRoomierWait(now, l, l.place)
		if len(p.failing) > 0 || p.steadyAt != 0 {
			m.again = min(m.again, now.Add(lookAgain))
		}
		return false
	}
	why := "a slot of the reserve for alarms"
	if p.spec.Urgent {
		why = "an extra slot for --urgent"
	}
	m.grantReserve(now, l, h, why)
	return true
}

// grantReserve assigns the first task of a lane to a host, in addition to the host's slots.
func (m *Machine) grantReserve(now core.Instant, l *lane, h *host, why string) {
	w := l.take()
	delete(m.queue.in, w.ticket())
	t, _ := m.opt.Ledger().Task(w.id)
	c := m.plan(now, l.place, w.id, ledger.NextAttempt(t), h, why)
	c.GetAssign().Reserve, m.plans[w.id].reserve, m.plans[w.id].urgent = true, true, w.spec.Urgent
	h.extra += m.plans[w.id].width
	m.plans[w.id].exec = w.spec.Exec
	m.put(Propose{c})
}

// reserveAdmits reports whether a job may take a slot of the host's reserve for alarms, or for urgent tasks.
func (h *host) reserveAdmits(job *jobShare, urgent bool) bool {
	var holders []*jobShare
	for _, g := range h.runs {
		if g.reserve && !g.spec.Exec && g.spec.Urgent == urgent {
			holders = append(holders, g.job)
		}
	}
	for _, p := range h.plans {
		if p.reserve && !p.exec && p.urgent == urgent {
			holders = append(holders, p.job)
		}
	}
	if urgent {
		return len(holders) < urgentSlots
	}
	if len(holders) >= reserveSlots || slices.Contains(holders, job) {
		return false
	}
	return len(slices.DeleteFunc(holders, func(j *jobShare) bool { return j.user != job.user })) < reservePerUser
}
