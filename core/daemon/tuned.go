package daemon

import (
	"os"
	"runtime/debug"
	"runtime/metrics"

	"hb/core/daemon/resources"
	"hb/core/linux"
)

// tuned says whether a node does for speed what none of its promises needs:
//
//   - a busy node has its garbage collected less often (collector): 3 to 10 percent of the
//     processor time that a note costs three members
//   - the watcher of the Go runtime sleeps longer, here and in the runner process
//     (linux.RelaxSysmon): 15 percent with one client
//
// HB_TUNED=off in the environment switches all of it off. That is how to measure it, with a
// script that sets it and executes hb: scripts/bench --only commits --beside SCRIPT
func tuned() bool { return os.Getenv("HB_TUNED") != "off" }

// tuneRuntime applies the runtime's settings before the node reads its data.
func tuneRuntime() {
	if !tuned() {
		return
	}
	linux.RelaxSysmon()
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(startPercent)
	}
}

// collector has the garbage collector run less often while a node is busy, as it is when it
// starts. The heap of a node is so small, some MiB, that under load the collector would begin
// anew a few times a second. An idle node keeps the pace that the Go runtime gives it, and has
// given back what it needed while it was not idle, which the runtime would keep for minutes.
// A large heap gets a smaller share for garbage; see headroom. An explicit GOGC disables this.
type collector struct {
	set     func(percent int)
	free    func()        // collects, and gives back what is left over
	live    func() uint64 // the bytes that the last collection has left
	scanned func() uint64 // those of the heap that may hold pointers; nil: all
	cycles  uint64        // of the collector, when last looked
	freed   uint64        // those when memory was last given back
	calm    int           // for how many looks it has not run
	// percent is by how much the heap may grow until it is collected.
	// Actual is that within the headroom.
	percent, actual int
}

const (
	usualPercent = 100
	startPercent = 200 // more would leave what lasts scattered over more memory
	busyPercent  = 400
	// calmLooks is after how many looks, one a second, without a collection a node is idle.
	calmLooks = 10
	// headroom is how many bytes of garbage may gather, but no less than leastPercent of the heap.
	headroom     = 10 << 20
	leastPercent = 50
	// A collection costs only what it scans. A heap of mostly plain bytes, such as checkpoints, may
	// grow by that much, but by no less than plainPercent.
	plainPercent = 20
)

func newCollector() *collector {
	c := &collector{set: func(percent int) { debug.SetGCPercent(percent) }, free: debug.FreeOSMemory, live: liveHeap, scanned: scannedHeap, cycles: collections()}
	if !tuned() || os.Getenv("GOGC") != "" {
		c.set, c.free = func(int) {}, func() {}
	}
	// Garbage alone must not take a node beyond what its machine or control group has.
	if memory := resources.Memory(); memory > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(memory / 4 * 3))
	}
	c.pace(startPercent)
	return c
}

func (c *collector) pace(percent int) {
	c.percent = percent
	if live := c.live(); live > 0 {
		least := leastPercent
		if c.scanned != nil {
			least = min(least, max(plainPercent, int(100*c.scanned()/live)))
		}
		percent = min(percent, max(least, int(100*headroom/live)))
	}
	if percent != c.actual {
		c.actual = percent
		c.set(percent)
	}
}

// look decides by the collections since the last look, of which there have been so many in all.
func (c *collector) look(cycles uint64) {
	defer func() { c.pace(c.percent) }() // the heap may have another size
	ran := cycles - c.cycles
	c.cycles = cycles
	if c.calm++; ran > 0 {
		c.calm = 0
	}
	switch {
	case ran > 1 && c.percent != busyPercent:
		c.pace(busyPercent)
	case c.calm >= calmLooks && c.percent != usualPercent:
		c.pace(usualPercent)
		c.give()
	// One collection may be that which the runtime makes now and then without a need.
	case c.calm >= calmLooks && c.cycles > c.freed+1:
		c.give()
	}
}

func (c *collector) give() {
	c.freed = c.cycles
	c.free()
}

// collections is how often the collector of this process has run.
func collections() uint64 { return runtimeMetric("/gc/cycles/automatic:gc-cycles") }

func liveHeap() uint64 { return runtimeMetric("/gc/heap/live:bytes") }

func scannedHeap() uint64 { return runtimeMetric("/gc/scan/heap:bytes") }

func runtimeMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
