package dispatch

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file is the room that tasks need on a member besides a free slot. What open grants have
// of it is in the ledger; the dispatcher adds what its plans will have.

const (
	// needParts is of how many parts of the largest member needs must differ for their tasks to
	// stand in lanes of their own.
	needParts = 16
)

// width is how many slots a task takes: as many as its processors are worth, and one at least.
func (h *host) width(need []*wire.Amount) int {
	cpus := amountOf(need, wire.Processors)
	if cpus == 0 {
		return 1
	}
	has := max(1, amountOf(h.row.Offer.GetHas(), wire.Processors))
	return max(1, min(h.slots(), int((cpus*uint64(h.slots())+has-1)/has)))
}

func amountOf(list []*wire.Amount, name string) uint64 {
	for _, a := range list {
		if a.Name == name {
			return a.Amount
		}
	}
	return 0
}

// had is what an attempt has of its member.
func had(a *wire.Attempt) (list []*wire.Amount) {
	for _, share := range a.Has {
		list = append(list, &wire.Amount{Name: share.Name, Amount: share.Amount})
	}
	return list
}

// fits says whether a host that may run a task of this placement has room for it now.
func (m *Machine) fits(p *placement, h *host) bool {
	if !h.ready() {
		return false
	}
	need := ledger.NeedOn(p.spec, h.row.Offer)
	hasRoom := len(need) == 0 || h.busy()+h.width(need) <= h.slots() && m.hasRoomNow(h, need)
	return hasRoom && !m.withholds(h, need) && m.reservationAgainst(p, h, need) == nil
}

// crowded says why a host that may run a task has no room for it now; empty if it has.
func (m *Machine) crowded(p *placement, h *host) string {
	width := h.width(ledger.NeedOn(p.spec, h.row.Offer))
	short := h.short(p.spec)
	switch {
	case m.fits(p, h):
		return ""
	case short != "":
		return short
	case !h.hasMemory(ledger.NeedOn(p.spec, h.row.Offer), nil):
		return h.memoryShortage()
	case m.withholds(h, ledger.NeedOn(p.spec, h.row.Offer)):
		return fmt.Sprintf("the pool %s has used up its share of the records, and gets such tasks one at a time", h.pool.name)
	case h.busy()+width <= h.slots() && h.ready():
		r := m.reservationAgainst(p, h, ledger.NeedOn(p.spec, h.row.Offer))
		return fmt.Sprintf("kept for task %s, which has waited longer for room", r.task.id)
	case width > 1:
		return fmt.Sprintf("%d of %d slots taken, and it takes %d", h.busy(), h.slots(), width)
	}
	return fmt.Sprintf("%d of %d slots taken", h.busy(), h.slots())
}

// hasRoom reports whether a host has what a task needs once these runs and plans have ended, both by
// its offer and by the memory that it reports.
func (h *host) hasRoom(need []*wire.Amount, ended []holding) bool {
	return h.spares(need, ended) && h.hasMemory(need, ended)
}

// A spare is how much a task may need of each thing that a host offers.
type spare struct {
	fill    uint64   // the value of Machine.fills for which it holds
	amounts []uint64 // in the order of the offer
}

// hasRoomNow reports whether a host has what a task needs. Each lane asks that of each host, so the
// figures are cached while the queue is worked through.
func (m *Machine) hasRoomNow(h *host, need []*wire.Amount) bool {
	if m.free == nil {
		return h.hasRoom(need, nil)
	}
	offer := h.row.Offer.GetHas()
	if h.spare.fill != m.fills {
		h.spare = spare{fill: m.fills, amounts: h.spare.amounts[:0]}
		for _, has := range offer {
			h.spare.amounts = append(h.spare.amounts, h.spareOf(has))
		}
	}
	for _, a := range need {
		i := slices.IndexFunc(offer, func(has *wire.Amount) bool { return has.Name == a.Name })
		if i < 0 || a.Amount > h.spare.amounts[i] {
			return false
		}
	}
	return true
}

// spareOf returns how much a task may need of something that the host offers.
func (h *host) spareOf(has *wire.Amount) uint64 {
	left := has.Amount - min(has.Amount, h.takenOf(has.Name))
	if has.Name != wire.Memory {
		return left
	}
	if reserved := h.memoryReserved(); reserved > 0 {
		return min(left, h.memoryRoom()-min(h.memoryRoom(), reserved))
	}
	return left
}

// takenOf returns how much the host's attempts and plans have of something.
func (h *host) takenOf(name string) uint64 {
	taken := h.ledger().TakenOf(h.id, name)
	for _, p := range h.plans {
		taken += amountOf(p.need, name)
	}
	return taken
}

// spares says whether a host's offer has so much left once these runs and plans have ended.
func (h *host) spares(need []*wire.Amount, ended []holding) bool {
	for _, a := range need {
		taken := h.takenOf(a.Name)
		for _, e := range ended {
			taken -= amountOf(e.need, a.Name)
		}
		if taken+a.Amount > amountOf(h.row.Offer.GetHas(), a.Name) {
			return false
		}
	}
	return true
}

// holding is a run or a plan that has something of its host for so many seconds more.
type holding struct {
	left float64
	need []*wire.Amount
}

// roomIn is in how many seconds a host should have room for a task.
func (m *Machine) roomIn(now core.Instant, h *host, need []*wire.Amount) float64 {
	in := 0.0
	if free, lacking := m.slotTimes(now, h), h.busy()+h.width(need)-h.slots(); lacking > 0 && len(free) > 0 {
		in = free[min(lacking, len(free))-1]
	}
	if h.hasRoom(need, nil) {
		return in
	}
	var all []holding
	for _, g := range h.runs {
		if len(g.need) > 0 {
			all = append(all, holding{m.left(now, h, g), g.need})
		}
	}
	for _, p := range h.plans {
		if len(p.need) > 0 {
			all = append(all, holding{p.expected, p.need})
		}
	}
	slices.SortFunc(all, func(a, b holding) int { return cmp.Compare(a.left, b.left) })
	for i, e := range all {
		if h.hasRoom(need, all[:i+1]) {
			return max(in, e.left)
		}
	}
	return math.Inf(1)
}

// A thing is what the hosts of one pool have, such as memory.
type thing struct{ pool, name string }

// partOf returns which part an amount is of the most that a host of a pool has. Tasks without a pool
// are measured by the members, so that no worker decides which of them share a lane.
func (m *Machine) partOf(pool string, a *wire.Amount) float64 {
	if m.largest == nil {
		m.largest = map[thing]uint64{}
		for _, h := range m.hosts {
			for _, has := range h.row.Offer.GetHas() {
				key := thing{h.pool.name, has.Name}
				m.largest[key] = max(m.largest[key], has.Amount)
			}
		}
	}
	return float64(a.Amount) / float64(max(a.Amount, m.largest[thing{pool, a.Name}]))
}

// needSize returns the sum of the parts that a task needs of the largest hosts.
func (m *Machine) needSize(spec *wire.Spec) (sum float64) {
	for _, a := range spec.Need {
		sum += m.partOf(spec.Pool, a)
	}
	return sum
}

// needClass is the same for tasks that need about the same.
func (m *Machine) needClass(spec *wire.Spec) (class string) {
	for _, a := range spec.GetNeed() {
		part := m.partOf(spec.Pool, a)
		class += fmt.Sprintf("%s=%.0f\x00", a.Name, math.Ceil(part*needParts))
		// Only workers may have more than all, and their sizes are not compared. Other programs
		// may leave so little memory that small needs differ, too.
		if part == 1 || a.Name == wire.Memory {
			class += fmt.Sprint(bits.Len64(a.Amount-1), "\x00")
		}
	}
	return class
}

// anywhere says whether any member has room for a task now. Where many different needs wait, there
// is none for most.
func (m *Machine) anywhere(p *placement) bool {
	among := m.hosts
	if m.free != nil {
		among = m.free
	}
	return slices.ContainsFunc(among, func(h *host) bool { return m.takes(p, h) })
}

// worthALook says whether there may be room for the first task of a lane.
func (m *Machine) worthALook(l *lane) bool {
	if l.key.needs == "" {
		return true
	}
	p := m.plainPlacement(l.key, l.tasks.first())
	return m.anywhere(&p)
}
