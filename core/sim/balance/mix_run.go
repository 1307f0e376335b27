package balance

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

func memberName(i int) string { return "m" + core.NodeID(i+1).String() }

// Run lets the dispatcher place the lines.
func (m *Mix) Run() *Outcome {
	w, o := &workload{}, &Outcome{}
	for range ScenarioMembers {
		w.members = append(w.members, machine{slots: m.Slots, speed: 1, told: 1, spells: []spell{{rate: 1, slow: 1}}})
	}
	l := newLeader(&Case{Members: ScenarioMembers, Slots: m.Slots, Stale: max(time.Second, m.Unit), Seed: m.Seed}, w)
	l.lateTicks = 0.2
	l.attempt = func(line, member int, start time.Duration) (time.Duration, *wire.Result) {
		if line >= len(m.Lines) {
			return m.BusyFor, &wire.Result{}
		}
		a := Attempt{line, member, start}
		took, result := m.result(a)
		o.Attempts, o.Took = append(o.Attempts, a), max(o.Took, start+took)
		return took, result
	}
	m.submit(l)
	for seen := uint64(0); l.ended < len(m.Lines)+m.Busy*m.Slots; {
		l.next()
		if l.ledger.Applied() == seen {
			continue
		}
		seen = l.ledger.Applied()
		for _, p := range l.machine.HeldBack(l.now) {
			for i := range o.Warned {
				o.Warned[i] = o.Warned[i] || !p.Unproven && p.Node == memberName(i)
			}
		}
	}
	return o
}

func (m *Mix) submit(l *leader) {
	for i := range m.Busy * m.Slots {
		l.submitSpec(len(m.Lines)+i, &wire.Spec{Name: "other", Argv: []string{"other"}, On: memberName(i / m.Slots)})
	}
	if m.Every == 0 {
		l.submitSpec(0, &wire.Spec{Name: "job", Argv: []string{"job"}, Array: uint32(len(m.Lines)), Retries: uint32(m.Retries)})
		return
	}
	for i := range m.Lines {
		l.at(l.origin.Add(time.Duration(i)*m.Every), func() {
			l.submitSpec(i, &wire.Spec{Name: "recurring", Argv: []string{"job"}, Retries: uint32(m.Retries)})
		})
	}
}
