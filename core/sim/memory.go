package sim

import (
	"hb/core"
	"hb/core/node"
	"hb/core/wire"
)

// hostMemoryMiB is the memory of a host that offers some.
const hostMemoryMiB = 8

// hostMemory is the real memory of a host. The zero value is a host that cannot measure it.
type hostMemory struct {
	room    uint64 // the bytes that other programs leave for tasks
	changed moment
}

// memoryNeed returns how many bytes a task reserves.
func memoryNeed(spec *wire.Spec) uint64 {
	for _, need := range spec.GetNeed() {
		if need.Name == wire.Memory {
			return need.Amount
		}
	}
	return 0
}

// memoryUsed returns how many bytes a process uses, which is half of its reservation. k may be nil.
func (k *child) memoryUsed() uint64 {
	if k == nil || !k.alive {
		return 0
	}
	return memoryNeed(k.Spec) / 2
}

// memoryReserved returns how many bytes the host's processes have reserved.
func (h *host) memoryReserved() (sum uint64) {
	for _, k := range h.w.referee.shares.running {
		if k.alive && k.host == h.i {
			sum += memoryNeed(k.Spec)
		}
	}
	return sum
}

// memoryAvailable returns how many bytes nobody uses.
func (h *host) memoryAvailable() uint64 {
	return h.memory.room - min(h.memory.room, h.memoryReserved()/2)
}

// measureMemory answers a query of the node.
func (h *host) measureMemory(q *wire.MemoryQuery) {
	if h.memory.room == 0 {
		return
	}
	report := &wire.MemoryReport{AvailableBytes: h.memoryAvailable(), Fences: q.Fences}
	for _, fence := range q.Fences {
		report.UsedBytes = append(report.UsedBytes, h.children.byFence[core.Fence(fence)].memoryUsed())
	}
	h.later(h.reading(), node.RunnerAnswer{Body: &wire.FromRunner_Memory{Memory: report}})
}
