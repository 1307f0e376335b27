package dispatch

import (
	"slices"

	"hb/core"
	"hb/core/tasks/dispatch/queue"
)

// fillExtraSlots starts the alarms and urgent tasks for which no slot was free. Users take turns, however
// many slots they hold: the one whose jobs hang has the most.
func (m *Machine) fillExtraSlots(now core.Instant) {
	var lanes []*queue.Lane
	for _, l := range m.queue.Lanes() {
		if l.Len() > 0 && (l.First().Alarm || l.First().Spec.Urgent) {
			lanes = append(lanes, l)
		}
	}
	for len(lanes) > 0 {
		slices.SortStableFunc(lanes, queue.ServedLongerAgo)
		for len(lanes) > 0 && !m.startInExtraSlot(now, lanes[0]) {
			lanes = lanes[1:]
		}
	}
	m.fleet.ForgetEstimates()
}

// startInExtraSlot gives the first task of a lane an extra slot. It returns false if it cannot.
func (m *Machine) startInExtraSlot(now core.Instant, l *queue.Lane) bool {
	if !m.prepare(now, l) {
		return false
	}
	r := m.chooser.NewExtraRequest(now, &l.First().Info, l.Key, l.First().Alarm)
	h := m.chooser.ChooseExtra(r, m.opt.Rand)
	if h == nil {
		m.noteMemoryWait(now, l, r)
		if r.AvoidsUnreliable() {
			m.passAgainAt(now.Add(lookAgain))
		}
		return false
	}
	m.assign(now, l, 0, r, h, extraSlot)
	return true
}
