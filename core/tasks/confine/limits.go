package confine

import (
	"fmt"
	"slices"
	"strconv"

	"hb/core/linux/cgroupfs"
	"hb/core/wire"
)

// HelperMemory is how many bytes the helper needs, which sets resource limits and then executes the command.
const HelperMemory = 32 << 20

// cpuPeriod is the period of a cgroup's processor quota, in microseconds.
const cpuPeriod = 100_000

// SetLimits sets the limits of a cgroup, which may be nil, and returns those that need the helper.
// If there are any, or needsHelper is set, it leaves room for the helper.
//
// Without its controller, memory is not limited. RLIMIT_AS would be no substitute, because many
// runtimes reserve far more address space than they use.
func (g *Group) SetLimits(l *wire.RunnerLimits, needsHelper bool) (files, processes uint32) {
	if l == nil {
		return 0, 0
	}
	if l.Processes > 0 && !g.Limit("pids.max", fmt.Sprint(l.Processes)) {
		processes = l.Processes
	} else if l.Processes > 0 && (l.Files > 0 || needsHelper) {
		g.Limit("pids.max", "max")
	}
	memory := l.MemoryBytes
	if l.Files > 0 || processes > 0 || needsHelper {
		memory = max(memory, HelperMemory)
	}
	if l.MemoryBytes > 0 && g.Limit("memory.max", fmt.Sprint(memory)) {
		g.capped = true
		g.Limit("memory.swap.max", "0")  // swapped memory counts, too
		g.Limit("memory.oom.group", "1") // half of a task is of no use
	}
	if l.CpuPercent > 0 {
		g.Limit("cpu.max", fmt.Sprintf("%d %d", int64(l.CpuPercent)*cpuPeriod/100, cpuPeriod))
	}
	return l.Files, processes
}

// Limit sets one limit, and reports whether the kernel enforces it.
func (g *Group) Limit(file, value string) bool {
	if g == nil || cgroupfs.Write(g.dir.Name(), file, value) != nil {
		return false
	}
	g.narrow = true
	taken := cgroupfs.Fields(g.dir.Name(), file) // memory in whole pages
	return len(taken) > 0 && taken[0] != "max"
}

// LimitsMemory reports whether the cgroup has a memory limit.
func (g *Group) LimitsMemory() bool { return g != nil && g.capped }

// Counter returns a value from a kernel file of names and numbers.
func Counter(dir, file, name string) (n int, ok bool) {
	fields := cgroupfs.Fields(dir, file)
	i := slices.Index(fields, name)
	if i < 0 || i+1 == len(fields) {
		return 0, false
	}
	n, err := strconv.Atoi(fields[i+1])
	return n, err == nil
}

// An OOMState says whether the kernel has killed processes of an attempt for lack of memory.
type OOMState int

// These are the values of an OOMState.
const (
	OOMNone    OOMState = iota
	OOMUnknown          // its cgroup does not count them
	OOMMachine          // the machine, or a cgroup above the attempt's, ran out
	OOMLimit            // it reached its own limit
)

// OOMState reads the cgroup's counters. A cgroup with kills is not used again, so they start at zero.
func (g *Group) OOMState() OOMState {
	if g == nil {
		return OOMUnknown
	}
	switch kills, ok := Counter(g.dir.Name(), "memory.events", "oom_kill"); {
	case !ok:
		return OOMUnknown
	case kills == 0:
		return OOMNone
	}
	g.killed.Store(true)
	if own, _ := Counter(g.dir.Name(), "memory.events", "oom"); own > 0 && g.capped {
		return OOMLimit
	}
	return OOMMachine
}
