package fleet

import (
	"slices"

	"hb/core"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file counts the resources that tasks need besides a slot. The ledger knows what open grants
// have of them, and the fleet adds what its plans will have.

// A spare is how much of each resource a further task may have.
type spare struct {
	offer  []uint64 // in the order of the host's offer
	memory uint64   // by the memory that is really free
}

// spare returns what the host has left. Each lane asks that of each host, so it is cached.
func (h *Host) spare() *spare {
	c := &h.cache
	if c.hasSpare {
		return &c.spare
	}
	c.hasSpare = true
	h.markCached()
	c.spare.offer = c.spare.offer[:0]
	for _, has := range h.Row.Offer.GetHas() {
		c.spare.offer = append(c.spare.offer, has.Amount-min(has.Amount, h.taken(has.Name)))
	}
	c.spare.memory = h.spareMemory(h.MemoryReserved())
	return &c.spare
}

// taken returns how much of a resource the host's grants and plans have.
func (h *Host) taken(name string) uint64 {
	taken := h.fleet.opt.Ledger().TakenOf(h.ID, name)
	for _, p := range h.Plans {
		taken += task.AmountOf(p.Need, name)
	}
	return taken
}

// OfferCovers reports whether what is left of the host's offer covers a need.
func (h *Host) OfferCovers(need []*wire.Amount) bool {
	offer := h.Row.Offer.GetHas()
	for _, a := range need {
		i := slices.IndexFunc(offer, func(has *wire.Amount) bool { return has.Name == a.Name })
		if i < 0 || a.Amount > h.spare().offer[i] {
			return false
		}
	}
	return true
}

// MemoryCovers reports whether the memory that is really free covers a need.
func (h *Host) MemoryCovers(need []*wire.Amount) bool {
	wanted := task.AmountOf(need, wire.Memory)
	return wanted == 0 || wanted <= h.spare().memory
}

// HasRoom reports whether the host has all that a task needs besides slots.
func (h *Host) HasRoom(need []*wire.Amount) bool { return h.OfferCovers(need) && h.MemoryCovers(need) }

// HasRoomWithout is like HasRoom, but for the time when the runs and plans with the given needs have ended.
func (h *Host) HasRoomWithout(need []*wire.Amount, ended [][]*wire.Amount) bool {
	freed := func(name string) (sum uint64) {
		for _, other := range ended {
			sum += task.AmountOf(other, name)
		}
		return sum
	}
	for _, a := range need {
		if h.taken(a.Name)-freed(a.Name)+a.Amount > h.Offered(a.Name) {
			return false
		}
	}
	wanted := task.AmountOf(need, wire.Memory)
	return wanted == 0 || h.MemoryFits(wanted, h.MemoryReserved()-freed(wire.Memory))
}

// FitsBesideOlder reports whether a task would have room if the host had only the runs that were granted
// up to the cutoff.
func (h *Host) FitsBesideOlder(need []*wire.Amount, cutoff core.Instant) bool {
	wanted := task.AmountOf(need, wire.Memory)
	if wanted > 0 && !h.MemoryFits(wanted, h.MemoryOfOlder(cutoff)) {
		return false
	}
	slots := h.Width(need)
	for _, r := range h.Runs {
		if r.Granted <= cutoff {
			slots += r.Slots()
		}
	}
	exceedsOffer := func(a *wire.Amount) bool { return h.takenByOlder(a.Name, cutoff)+a.Amount > h.Offered(a.Name) }
	return slots <= h.Slots() && !slices.ContainsFunc(need, exceedsOffer)
}

func (h *Host) takenByOlder(name string, cutoff core.Instant) (sum uint64) {
	for _, r := range h.Runs {
		if r.Granted <= cutoff {
			sum += task.AmountOf(r.Need, name)
		}
	}
	return sum
}

// OfferShortage says of which resource too little of the host's offer is left for a task.
func (h *Host) OfferShortage(spec *wire.Spec) string {
	var planned [][]*wire.Amount
	for _, p := range h.Plans {
		planned = append(planned, p.Need)
	}
	return h.fleet.opt.Ledger().Short(spec, h.Row, planned...)
}

// A resource is something that the hosts of one pool have, such as memory.
type resource struct{ pool, name string }

// PartOfLargest returns an amount divided by the most that a host of a pool has, but at most 1. Tasks
// without a pool are measured by the members, so that no worker decides which of them share a lane.
func (f *Fleet) PartOfLargest(pool string, a *wire.Amount) float64 {
	if f.largest == nil {
		f.largest = map[resource]uint64{}
		for _, h := range f.hosts {
			for _, has := range h.Row.Offer.GetHas() {
				key := resource{h.Pool.Name, has.Name}
				f.largest[key] = max(f.largest[key], has.Amount)
			}
		}
	}
	return float64(a.Amount) / float64(max(a.Amount, f.largest[resource{pool, a.Name}]))
}
