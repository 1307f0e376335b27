package dispatch

import (
	"fmt"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A machine offers all its memory, but other programs use a part of it. This file keeps a task in the
// queue until a machine really has the memory that the task reserves.

// memoryReportLife is how long a runner's report of its memory counts. A runner repeats the report
// every second while any of its attempts reserves memory.
const memoryReportLife = 5 * time.Second

// A memoryReport is what a runner has last said about its memory. The zero value is no report.
type memoryReport struct {
	room    uint64 // for all attempts that reserve memory
	strays  uint64 // reserved by attempts that still run although their grants are closed
	expires core.Instant
}

// reportsMemory reports whether the host's program is new enough to report its room.
func (h *host) reportsMemory() bool {
	return core.Features(h.row.Row.Features) >= core.FeaturesMemoryRoom
}

// noteMemory records the memory that a runner reports, and asks back the attempts that do not fit there.
// Both come in one message, so such a task does not return to the host until the figures have changed.
func (m *Machine) noteMemory(now core.Instant, h *host, ev Held) {
	h.memory = memoryReport{}
	if ev.Memory == nil || !h.reportsMemory() {
		m.excuse(now, h, ev.ShortOfMemory)
		return
	}
	h.memory = memoryReport{
		room:    ev.Memory.TotalBytes,
		strays:  min(ev.Memory.ReservedBytes, math.MaxInt64), // sums must not overflow, whatever a worker says
		expires: now.Add(memoryReportLife + m.opt.Overload.Slack()),
	}
	for _, g := range h.runs {
		reserved := amountOf(g.need, wire.Memory)
		if reserved == 0 || !g.held {
			continue
		}
		h.memory.strays -= min(reserved, h.memory.strays)
		g.lacksMemory = slices.Contains(ev.ShortOfMemory, g.fence)
		if t, open := m.opt.Ledger().OpenGrant(g.fence); open && g.lacksMemory {
			m.recall(g, t)
		}
	}
}

// excuse handles a machine of hb 0.10, where attempts wait for memory. It resets their start timeout if the
// machine has another grant whose end can free memory. A drained machine is asked to give them back.
func (m *Machine) excuse(now core.Instant, h *host, short []core.Fence) {
	if h.row.Drained {
		m.askBack(now, h, short)
	}
	for _, g := range h.runs {
		g.lacksMemory = slices.Contains(short, g.fence)
		if g.lacksMemory && len(short) < len(h.runs) {
			g.excused = now
		}
	}
}

// memoryRoom returns how many bytes the host has for all tasks that reserve memory. Before the first
// of them arrives and the runner reports, that is the free memory in the host's load.
func (h *host) memoryRoom() uint64 {
	switch {
	case h.memory.expires != 0:
		return h.memory.room
	case h.reportsMemory() && h.load.FreeMemoryMiB > 0:
		return uint64(h.load.FreeMemoryMiB) << 20
	}
	return math.MaxUint64
}

// memoryReserved returns how many bytes the host's attempts and plans reserve.
func (h *host) memoryReserved() uint64 {
	reserved := h.memory.strays
	for _, g := range h.runs {
		reserved += amountOf(g.need, wire.Memory)
	}
	for _, p := range h.plans {
		reserved += amountOf(p.need, wire.Memory)
	}
	return reserved
}

// memoryFits reports whether a task may reserve wanted bytes beside other reservations. Alone it always
// may, because the other programs may never free their memory.
func (h *host) memoryFits(wanted, others uint64) bool {
	return others == 0 || others+wanted <= h.memoryRoom()
}

// hasMemory reports whether the host really has the memory in need, once some runs and plans have ended.
func (h *host) hasMemory(need []*wire.Amount, ended []holding) bool {
	wanted := amountOf(need, wire.Memory)
	if wanted == 0 {
		return true
	}
	others := h.memoryReserved()
	for _, e := range ended {
		others -= amountOf(e.need, wire.Memory)
	}
	return h.memoryFits(wanted, others)
}

// memoryShortage says why the host does not have the memory for a task.
func (h *host) memoryShortage() string {
	return fmt.Sprintf("tasks have reserved %s of the %s of memory that other programs leave", memoryText(h.memoryReserved()), memoryText(h.memoryRoom()))
}

func memoryText(bytes uint64) string {
	return (&wire.Amount{Name: wire.Memory, Amount: bytes}).Quantity()
}

// shortageCause returns core.CauseNoMemory if some host would have room for a task but for the memory
// that other programs use, and otherwise core.CauseNoSlot.
func (m *Machine) shortageCause(p *placement) core.Cause {
	only := m.only(p)
	for _, h := range m.hosts {
		if !h.ready() || m.against(p, h, only) != "" {
			continue
		}
		if need := ledger.NeedOn(p.spec, h.row.Offer); h.spares(need, nil) && !h.hasMemory(need, nil) {
			return core.CauseNoMemory
		}
	}
	return core.CauseNoSlot
}

// lacksOnlyFreeMemory reports whether one of the hosts would have room for a task but for other programs.
func lacksOnlyFreeMemory(spec *wire.Spec, hosts []*host) bool {
	return slices.ContainsFunc(hosts, func(h *host) bool {
		need := ledger.NeedOn(spec, h.row.Offer)
		return !h.hasMemory(need, nil) && h.spares(need, nil)
	})
}
