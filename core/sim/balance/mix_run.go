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
	saved := make([]time.Duration, len(m.Lines))
	l.attempt = func(line, member int, start time.Duration) (time.Duration, *wire.Result) {
		if line >= len(m.Lines) {
			return m.BusyFor, &wire.Result{}
		}
		a := Attempt{line, member, start, saved[line]}
		took, result := m.result(a)
		saved[line] = m.savedAfter(a, result)
		o.Attempts, o.Took = append(o.Attempts, a), max(o.Took, start+took)
		return took, result
	}
	m.submit(l)
	submitted := m.Open
	for seen := uint64(0); l.ended < len(m.Lines)+m.Busy*m.Slots; {
		l.next()
		if l.ledger.Applied() == seen {
			continue
		}
		seen = l.ledger.Applied()
		for m.Mode == Make && submitted < len(m.Lines) && submitted-m.endedLines(l) < m.Open {
			m.submitLine(l, submitted)
			submitted++
		}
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
	switch m.Mode {
	case List:
		l.submitSpec(0, &wire.Spec{Name: "job", Argv: []string{"job"}, Array: uint32(len(m.Lines)), Retries: uint32(m.Retries)})
	case Make:
		for i := range m.Open {
			m.submitLine(l, i)
		}
	default:
		for i := range m.Lines {
			l.at(l.origin.Add(time.Duration(i)*m.Every), func() { m.submitLine(l, i) })
		}
	}
}

// submitLine submits a line as a single task.
func (m *Mix) submitLine(l *leader, line int) {
	l.submitSpec(line, &wire.Spec{Name: "single", Argv: []string{"job"}, Retries: uint32(m.Retries)})
}

// endedLines returns how many tasks have ended, apart from the earlier work.
func (m *Mix) endedLines(l *leader) int {
	ended := l.ended
	for i := range m.Busy * m.Slots {
		if t, known := l.ledger.Task(idOf(len(m.Lines) + i)); !known || t.Final != 0 {
			ended--
		}
	}
	return ended
}
