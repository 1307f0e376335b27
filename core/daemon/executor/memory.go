package executor

import (
	"sync"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/tasks/confine"
	"hb/core/wire"
)

// scanTimeout is how long a query waits for the attempts to be measured. Reading /proc blocks while a
// process hangs in a page fault, and that must not keep other attempts from starting.
const scanTimeout = time.Second

// A memoryGauge answers the runner's queries about memory.
type memoryGauge struct {
	available func() uint64           // the machine's, in bytes; nil if nothing is measured
	usedBy    func(core.Fence) uint64 // it may block for ever

	mu       sync.Mutex
	scanning map[uint64]bool   // by fence: usedBy has not returned
	used     map[uint64]uint64 // by fence: the latest figure
}

func newMemoryGauge(available func() uint64, usedBy func(core.Fence) uint64) *memoryGauge {
	return &memoryGauge{available: available, usedBy: usedBy, scanning: map[uint64]bool{}, used: map[uint64]uint64{}}
}

// memoryOfAttempt returns how many bytes an attempt uses, or 0 if it has no process.
func (e *Executor) memoryOfAttempt(f core.Fence) uint64 {
	pid, _ := e.AttemptPID(f)
	if pid == 0 {
		return 0
	}
	return confine.MemoryOfAttempt(e.runner.DataDir, pid)
}

// measureMemory answers a query in the background.
func (e *Executor) measureMemory(q *wire.MemoryQuery) {
	if e.memory.available == nil {
		return
	}
	go func() { e.env.Tell(node.RunnerAnswer{Body: &wire.FromRunner_Memory{Memory: e.memory.report(q)}}) }()
}

// report measures the machine and the attempts of a query. An attempt that cannot be measured in time
// keeps its last figure.
func (g *memoryGauge) report(q *wire.MemoryQuery) *wire.MemoryReport {
	report := &wire.MemoryReport{AvailableBytes: g.available()}
	if report.AvailableBytes >= q.EnoughBytes {
		return report
	}
	scanned := make(chan struct{})
	go func() {
		defer close(scanned)
		for _, fence := range q.Fences {
			g.scan(fence)
		}
	}()
	select {
	case <-scanned:
	case <-time.After(scanTimeout):
	}
	// What a task has taken or freed meanwhile must not count both as used and as available.
	report.AvailableBytes = min(report.AvailableBytes, g.available())

	g.mu.Lock()
	defer g.mu.Unlock()
	current := make(map[uint64]uint64, len(q.Fences))
	for _, fence := range q.Fences {
		current[fence] = g.used[fence]
		report.Fences = append(report.Fences, fence)
		report.UsedBytes = append(report.UsedBytes, g.used[fence])
	}
	g.used = current
	return report
}

// scan measures one attempt, unless an earlier scan is still at it.
func (g *memoryGauge) scan(fence uint64) {
	g.mu.Lock()
	busy := g.scanning[fence]
	g.scanning[fence] = true
	g.mu.Unlock()
	if busy {
		return
	}
	used := g.usedBy(core.Fence(fence))

	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.scanning, fence)
	g.used[fence] = used
}
