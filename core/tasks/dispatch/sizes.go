package dispatch

import (
	"hb/core/consensus/ledger"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// This file starts the lines of a list with the largest files first, since a long task that begins last ends last.

// keyOf returns the key by which a task's length is estimated.
func keyOf(t *wire.Task) estimate.Key {
	key := estimate.KeyOf(t.Spec)
	if size := t.Spec.LineWeight(t.N); size > 0 && !needsOrder(t.Spec) {
		return key.WithSize(size)
	}
	return key
}

// needsOrder reports whether a list has an option with which users rely on the order of its lines.
func needsOrder(spec *wire.Spec) bool {
	takesTurns := spec.Parallel > 0 || keysOf(spec) != ""
	return takesTurns || spec.MaxFailures > 0
}

func larger(a, b *waiting) bool {
	if a.key.Size() != b.key.Size() {
		return a.key.Size() > b.key.Size()
	}
	return before(a, b)
}

// startsBySize reports whether the lines of a list start in order of decreasing size.
// The answer can change, because it depends on whether the hosts can run two lines at once.
func (m *Machine) startsBySize(spec *wire.Spec) bool {
	return len(spec.LineWeights) > 0 && !needsOrder(spec) && m.hasTwoSlots(spec)
}

// sortBySize puts the lines of a lane into the order in which they start.
func (m *Machine) sortBySize(l *lane) {
	bySize := m.startsBySize(l.place.spec)
	if bySize == l.bySize {
		return
	}
	lines := l.tasks.items
	l.bySize = bySize
	l.tasks = newTaskHeap(before)
	if bySize {
		l.tasks.less = larger
	}
	for _, w := range lines {
		l.tasks.push(*w)
	}
}

// hasTwoSlots reports whether the hosts could run two such tasks at once if they were idle.
func (m *Machine) hasTwoSlots(spec *wire.Spec) bool {
	var total uint64
	for _, h := range m.hosts {
		if !h.usable() || ledger.Objection(spec, h.row) != "" {
			continue
		}
		need := ledger.NeedOn(spec, h.row.Offer)
		fit := uint64(h.slots() / h.width(need))
		for _, a := range need {
			fit = min(fit, amountOf(h.row.Offer.GetHas(), a.Name)/max(a.Amount, 1))
		}
		total += fit
		if total >= 2 {
			return true
		}
	}
	return false
}

// work returns the seconds that all tasks of a lane should take.
func (l *lane) work() float64 {
	if !l.place.length.BySize {
		return float64(l.tasks.len()) * l.place.length.Seconds
	}
	var sizes float64
	for i := range l.tasks.items {
		sizes += l.tasks.items[i].key.Size()
	}
	return sizes / l.place.key.Size() * l.place.length.Seconds
}
