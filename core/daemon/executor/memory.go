package executor

import (
	"hb/core"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

// measureMemory answers a query in the background.
func (e *Executor) measureMemory(q *wire.MemoryQuery) {
	if e.memoryLeft == nil {
		return
	}
	// Shutdown must not wait for this goroutine: /proc blocks while a process hangs in a page fault.
	go func() { e.env.Tell(node.RunnerAnswer{Body: &wire.FromRunner_Memory{Memory: e.memoryReport(q)}}) }()
}

func (e *Executor) memoryReport(q *wire.MemoryQuery) *wire.MemoryReport {
	report := &wire.MemoryReport{AvailableBytes: e.memoryLeft()}
	if report.AvailableBytes >= q.EnoughBytes {
		return report
	}
	for _, fence := range q.Fences {
		if pid, _ := e.AttemptPID(core.Fence(fence)); pid != 0 {
			report.Fences = append(report.Fences, fence)
			report.UsedBytes = append(report.UsedBytes, runnerd.MemoryOfTree(pid))
		}
	}
	// What a task has taken or freed meanwhile must not count both as used and as available.
	report.AvailableBytes = min(report.AvailableBytes, e.memoryLeft())
	return report
}
