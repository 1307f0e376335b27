package fleet

import (
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// A machine offers all its memory, but other programs use a part of it. This file tracks what is really left.

const (
	// MemoryReportLife is how long a runner's report of its memory counts. A runner repeats the report
	// every second while any of its attempts reserves memory.
	MemoryReportLife = 5 * time.Second
	// ReportWait is how long the leader expects a host's first report.
	ReportWait = 15 * time.Second
	// LoadDelay is how long it takes until a change of a host's free memory shows in its load.
	LoadDelay = 3 * time.Second
)

// A memoryReport is what a runner has last said about its memory. The zero value is no report.
type memoryReport struct {
	room    uint64 // for all attempts that reserve memory
	strays  uint64 // reserved by attempts that still run although their grants are closed
	expires core.Instant
}

// ReportMemory records the memory that a runner reports, which may be nil. Held lists the runner's
// attempts, sorted.
func (h *Host) ReportMemory(room *wire.MemoryRoom, held []core.Fence, expires core.Instant) {
	h.memory = memoryReport{}
	if room == nil {
		return
	}
	h.memory = memoryReport{
		room:    room.TotalBytes,
		strays:  min(room.ReservedBytes, math.MaxInt64), // sums must not overflow, whatever a worker says
		expires: expires,
	}
	for _, r := range h.Runs {
		if _, isHeld := slices.BinarySearch(held, r.Fence); isHeld {
			h.memory.strays -= min(task.AmountOf(r.Need, wire.Memory), h.memory.strays)
		}
	}
}

// MemoryRoom returns how many bytes the host has for all tasks that reserve memory. Before the first
// of them arrives and the runner reports, that is the free memory in the host's load.
func (h *Host) MemoryRoom() uint64 {
	switch {
	case h.memory.expires != 0:
		return h.memory.room
	case h.Load.FreeMemoryMiB > 0:
		return uint64(h.Load.FreeMemoryMiB) << 20
	}
	return math.MaxUint64
}

// MemoryReserved returns how many bytes the host's attempts and plans reserve.
func (h *Host) MemoryReserved() uint64 {
	reserved := h.MemoryOfOlder(core.Never)
	for _, p := range h.Plans {
		reserved += task.AmountOf(p.Need, wire.Memory)
	}
	return reserved
}

// MemoryOfOlder returns how many bytes the attempts reserve that were granted up to the cutoff.
func (h *Host) MemoryOfOlder(cutoff core.Instant) uint64 {
	return h.memory.strays + h.takenByOlder(wire.Memory, cutoff)
}

// MemoryFits reports whether a task may reserve wanted bytes beside the bytes that others reserve.
func (h *Host) MemoryFits(wanted, others uint64) bool { return wanted <= h.spareMemory(others) }

// spareMemory returns how many bytes a task may reserve beside the bytes that others reserve. Alone it
// may reserve any amount, because the other programs may never free their memory.
func (h *Host) spareMemory(others uint64) uint64 {
	if others == 0 {
		return math.MaxUint64
	}
	return h.MemoryRoom() - min(h.MemoryRoom(), others)
}

// IsShortFor reports whether other programs leave the host less memory than a task reserves.
func (h *Host) IsShortFor(spec *wire.Spec) bool {
	wanted := task.AmountOf(h.NeedOf(spec), wire.Memory)
	if wanted > h.MemoryRoom() && h.memory.expires == 0 { // the free memory in its load lacks what its tasks use
		wanted -= min(wanted, h.MemoryReserved())
	}
	return wanted > h.MemoryRoom()
}

// LacksOnlyFreeMemory reports whether the host would have room for a task but for other programs.
func (h *Host) LacksOnlyFreeMemory(spec *wire.Spec) bool {
	need := h.NeedOf(spec)
	return !h.MemoryCovers(need) && h.OfferCovers(need)
}

// IsUnmeasured reports whether the leader expects to hear soon how much memory the host has free.
func (h *Host) IsUnmeasured(now core.Instant) bool {
	return !h.Known && h.IsUp() && now.Sub(h.Arrived) < ReportWait
}

// HasOldLoad reports whether a new leader has only the host's load, which may still count the memory of attempts
// that have ended.
func (h *Host) HasOldLoad(now core.Instant) bool {
	return !h.RunnerReported && h.IsUp() && now.Sub(h.Arrived) < LoadDelay
}

// BytesText formats an amount of memory, or of room on a disk.
func BytesText(bytes uint64) string {
	return (&wire.Amount{Name: wire.Memory, Amount: bytes}).Quantity()
}
