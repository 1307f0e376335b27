package runner

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	// reportLife is how long a memory report stays valid for starting attempts.
	reportLife = time.Second
	// memoryNoteGap is the least time between two notes that attempts wait for memory.
	memoryNoteGap = time.Minute
)

// memory is what a Machine knows of the memory that is really left. The log grants all that the
// machine has, although other programs use a part of it.
type memory struct {
	// report is the latest. It is nil if the driver measures nothing, and then no attempt waits.
	report  *wire.MemoryReport
	used    map[core.Fence]uint64 // by that report
	expires core.Instant
	asking  bool         // a query is unanswered
	waiting bool         // an attempt waits for memory
	quietTo core.Instant // the earliest time for the next note
}

// take records a report. An unsolicited report says only that the driver answers queries.
func (mem *memory) take(now core.Instant, r *wire.MemoryReport) {
	mem.report = r
	mem.used = map[core.Fence]uint64{}
	for i, f := range r.Fences {
		mem.used[core.Fence(f)] = r.UsedBytes[i]
	}
	mem.expires = now
	if mem.asking {
		mem.expires = now.Add(reportLife)
	}
	mem.asking = false
}

// due returns when the next query must be sent.
func (mem *memory) due() core.Instant {
	if mem.waiting && !mem.asking {
		return mem.expires
	}
	return core.Never
}

// reserved returns how many bytes of memory an attempt was granted.
func (a *attempt) reserved() uint64 {
	for _, share := range a.has {
		if share.Name == wire.Memory {
			return share.Amount
		}
	}
	return 0
}

// holdsMemory reports whether an attempt has reserved memory, and may be running.
func (a *attempt) holdsMemory() bool {
	return a.phase >= handed && a.phase <= adopting && a.reserved() > 0
}

// wantsMemory reports whether an attempt could start, if the memory that it has reserved is left.
// Alarms and hb exec wait for no other task.
func (a *attempt) wantsMemory(now core.Instant) bool {
	urgent := a.reserve || a.isExec()
	unstarted := a.phase < handed && a.reserved() > 0
	return unstarted && !urgent && a.mayBegin(now)
}

// lacksMemory reports whether an attempt must wait for memory, or for a report of it.
//
// A small attempt may overtake a larger waiting attempt, but only while older attempts block the larger
// attempt. So a series of small attempts cannot starve it.
func (m *Machine) lacksMemory(now core.Instant, a *attempt) bool {
	if m.memory.report == nil || !a.wantsMemory(now) {
		return false
	}
	if m.opt.Features != nil && m.opt.Features() < core.FeaturesMemoryWait {
		return false // an older leader would call this machine unfit
	}
	if !slices.ContainsFunc(m.live, (*attempt).holdsMemory) {
		return false
	}
	if now >= m.memory.expires || !m.fitsBeside(a, m.live) {
		return true
	}
	i := slices.IndexFunc(m.live, func(b *attempt) bool { return b.wantsMemory(now) })
	first := m.live[i]
	return !m.fitsBeside(first, m.live) && m.fitsBeside(first, m.live[:i])
}

// fitsBeside reports whether there would be enough memory for a if only the attempts in others remained, and
// each used its full reservation.
func (m *Machine) fitsBeside(a *attempt, others []*attempt) bool {
	room := m.memory.report.AvailableBytes
	for _, b := range m.live {
		if b.holdsMemory() {
			room += min(m.memory.used[b.fence], b.reserved())
		}
	}
	var taken uint64
	for _, b := range others {
		if b.holdsMemory() {
			taken += b.reserved()
		}
	}
	return taken == 0 || taken+a.reserved() <= room
}

// watchMemory asks for a report if an attempt waits, and the last one is out of date.
func (m *Machine) watchMemory(now core.Instant) {
	mem := &m.memory
	i := slices.IndexFunc(m.live, func(a *attempt) bool { return m.lacksMemory(now, a) })
	mem.waiting = i >= 0
	if !mem.waiting || mem.asking {
		return
	}
	query := new(wire.MemoryQuery)
	measured := 0
	for _, a := range m.live {
		query.EnoughBytes += a.reserved()
		if !a.holdsMemory() {
			continue
		}
		query.Fences = append(query.Fences, uint64(a.fence))
		if _, ok := mem.used[a.fence]; ok {
			measured++
		}
	}
	someEnded := measured < len(mem.used)
	switch {
	case now >= mem.expires || someEnded:
		mem.asking = true
		m.order(&wire.ToRunner_Measure{Measure: query})
	case now >= mem.quietTo:
		mem.quietTo = now.Add(memoryNoteGap)
		need := &wire.Amount{Name: wire.Memory, Amount: m.live[i].reserved()}
		m.put(Note{Text: fmt.Sprintf("task %v waits for other tasks to end: this machine does not have %s of memory left", m.live[i].task, need.Quantity())})
	}
}
