package wire

import (
	"math"

	"hb/core"
)

// NewWorkerLoad returns l as a message.
func NewWorkerLoad(id core.NodeID, l core.Load) *WorkerLoad {
	return &WorkerLoad{
		Node: uint64(id), Stress: uint32(l.Stress), BusyPermille: uint32(l.BusyPermille), FreeMemoryMib: l.FreeMemoryMiB,
		Slots: uint32(l.Slots), Running: uint32(l.Running), Strength: uint32(l.Strength), Slowdown: uint32(l.Slowdown), Granted: uint64(l.Granted),
	}
}

// Load returns the load in l, which may be nil, with each figure limited to its range.
func (l *WorkerLoad) Load() core.Load {
	short := func(n uint32) uint16 { return uint16(min(n, math.MaxUint16)) }
	return core.Load{
		Stress: min(short(l.GetStress()), 1000), BusyPermille: min(short(l.GetBusyPermille()), 1000), FreeMemoryMiB: l.GetFreeMemoryMib(),
		Slots: short(l.GetSlots()), Running: short(l.GetRunning()), Strength: short(l.GetStrength()), Slowdown: short(l.GetSlowdown()),
		Granted: core.Fence(l.GetGranted()),
	}
}
