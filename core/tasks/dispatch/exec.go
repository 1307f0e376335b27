package dispatch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/queue"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file places the elements of hb exec. grants/exec.go has their rules about time.

// restartPoll is how often an element checks whether the log has its machine's restart.
const restartPoll = 100 * time.Millisecond

// startExecs starts or ends each element of hb exec whose turn it is. It ignores slots, drains and health.
func (m *Machine) startExecs(now core.Instant) {
	lanes := m.trimmedLanes(func(e *queue.Entry) bool { return e.Spec.Exec })
	slices.SortStableFunc(lanes, func(a, b *queue.Lane) int { return cmp.Compare(a.First().N, b.First().N) })
	for _, l := range lanes {
		if !m.prepare(now, l) {
			continue
		}
		t := l.First().Record(m.opt.Ledger())
		h := m.fleet.Host(core.NodeID(t.Target))
		switch {
		case h != nil && h.IsDown() && ledger.IsCheck(t): // leaveOutUnable ends it
		case h == nil || now >= m.grants.StartDeadline(now, t):
			m.endLateExec(now, l, t, h)
		case ledger.Outdated(t.Spec, h.Row.Row) != "":
			m.leaveOut(now, l, "too old for hb exec")
		case !h.IsUp() || m.fleet.Restarted(h) || m.opt.Ledger().Paused():
			m.queue.SetAside(l.Take(0), now.Add(restartPoll))
		default:
			m.assign(now, l, 0, m.request(now, l, l.First()), h, extraSlot)
		}
	}
}

// endLateExec ends the first element of a lane, whose time for a start is over. If its machine is up and has not got
// the task's files, the element fails. Otherwise the machine counts as not reached. The host may be nil.
func (m *Machine) endLateExec(now core.Instant, l *queue.Lane, t *wire.Task, h *fleet.Host) {
	lacksFiles := h != nil && h.IsUp() && len(t.Attempts) > 0 && task.BringsFiles(t.Spec) && !ledger.IsCheck(t)
	if lacksFiles && m.opt.Ledger().Features() >= core.FeaturesRollouts {
		m.endFirst(now, l, &wire.Requeue{Reason: strings.TrimPrefix(t.Reason, h.Name+": "), Fails: true})
		return
	}
	m.leaveOut(now, l, cmp.Or(t.Reason, "the cluster was too slow")+", so the command did not start in time")
}

// endStalledExecs ends the elements that wait for their turn while silent machines hold all places of
// --parallel. Their client gives up, so they would otherwise start unasked when a machine returns.
func (m *Machine) endStalledExecs(now core.Instant) {
	lanes := m.trimmedLanes(func(e *queue.Entry) bool { return e.Spec.Exec && e.Spec.Parallel > 0 })
	if len(lanes) == 0 {
		return
	}
	silent := m.grants.SilentExecs(now)
	for _, l := range lanes {
		e := l.First()
		if names := silent[e.Parent]; len(names) >= ledger.MostAtOnce(e.Spec) && !ledger.IsCheck(e.Record(m.opt.Ledger())) {
			m.leaveOut(now, l, "not started, because "+names[0]+" fell silent before its turn")
		}
	}
}
