package runner

import (
	"slices"

	"hb/core"
	"hb/core/wire"
)

// crowded says whether something that an attempt was granted is still in use here. What the
// log has taken back and given to another attempt may run on for a moment: until its end
// that one waits. Memory may also be in use by other programs.
func (m *Machine) crowded(now core.Instant, a *attempt) bool {
	if m.rivalRuns(a) {
		return true
	}
	if len(a.has) == 0 {
		return false
	}
	if m.lacksMemory(now, a) {
		return true
	}
	others := map[string]uint64{}
	for _, b := range m.live {
		if b == a || len(b.has) == 0 || b.phase < handed || b.phase > adopting {
			continue
		}
		for _, has := range b.has {
			if sharesPiece(a.has, has) {
				return true
			}
			others[has.Name] += has.Amount
		}
	}
	return slices.ContainsFunc(a.has, func(has *wire.Share) bool {
		taken := others[has.Name]
		return len(m.opt.Has) > 0 && taken > 0 && taken+has.Amount > m.amountOf(has.Name)
	})
}

func sharesPiece(list []*wire.Share, with *wire.Share) bool {
	return slices.ContainsFunc(list, func(has *wire.Share) bool {
		return has.Name == with.Name && slices.ContainsFunc(has.Pieces, func(n uint32) bool { return slices.Contains(with.Pieces, n) })
	})
}

// amountOf is how much this node has of something.
func (m *Machine) amountOf(name string) uint64 {
	for _, a := range m.opt.Has {
		if a.Name == name {
			return a.Amount
		}
	}
	return 0
}

// slots returns how many slots an attempt takes.
func (a *attempt) slots() int {
	if a.reserve {
		return 0
	}
	return 1
}

// freeSlots returns how many slots are free, or below 0 how many attempts were handed on to wait.
func (m *Machine) freeSlots() int {
	free := m.opt.Slots
	for _, a := range m.live {
		if a.phase >= handed && a.phase <= adopting {
			free -= a.slots()
		}
	}
	return free
}
