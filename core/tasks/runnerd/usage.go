package runnerd

import (
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/tasks/confine"
	"hb/core/wire"
)

// Memory is sampled, because a cgroup's memory.peak includes cached files and earlier attempts.
const (
	minSamplePause   = 20 * time.Millisecond
	maxSamplePause   = 500 * time.Millisecond
	sampleCostFactor = 100
	sampleCredit     = time.Second
)

// samplePause returns the time until the next sample of an attempt, given the processor time of the
// last sample and that of all samples. The pause grows with the attempt's age and with the cost. It
// exceeds maxSamplePause only when sampling has used sampleCredit and 1 % of that age: samples cost
// most while memory grows, and a long pause would then miss the peak.
func samplePause(age, last, total time.Duration) time.Duration {
	usual := min(max(minSamplePause, age/10, sampleCostFactor*last), maxSamplePause)
	return max(usual, sampleCostFactor*(total-sampleCredit)-age)
}

// A meter records what the processes of an attempt have used.
type meter struct {
	mu      sync.Mutex
	reaped  time.Duration // processor time of those that this process has waited for
	counted time.Duration // processor time by the cgroup; 0: unknown
	largest int64         // peak of the largest one that was waited for, in bytes
	peak    int64         // largest sample of all together
	mapped  int64         // largest sample of the files that one of them had mapped
	sampled bool          // while they ran
}

// add counts a process that was reaped, with the descendants that it has waited for.
func (m *meter) add(r *unix.Rusage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reaped += time.Duration(r.Utime.Nano() + r.Stime.Nano())
	m.largest = max(m.largest, int64(r.Maxrss)<<10)
}

// readCgroup takes the final figures of an attempt's cgroup, which may be nil.
func (m *meter) readCgroup(g *confine.Group) {
	if g == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	cpu, shared := g.FinalUsage()
	m.counted = cpu
	m.peak = max(m.peak, shared)
}

// report fills in a result.
func (m *meter) report(result *wire.Result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	result.CpuNanos, result.CpuComplete = int64(max(m.reaped, m.counted)), m.counted > 0
	result.MaxRssBytes, result.MemoryComplete = m.peak, m.sampled
	// The kernel counts this process's peak as that of a child, which begins with its memory.
	var own unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &own) == nil && m.largest > int64(own.Maxrss)<<10 {
		result.MaxRssBytes = max(m.peak, m.largest-m.mapped) // the kernel's peak catches what samples miss
	}
}

// sampleMemory samples the attempt's memory until stop is called. Stop does not wait, because
// reading /proc blocks while a process hangs in a page fault.
func (a *attempt) sampleMemory() (stop func()) {
	done, began := make(chan struct{}), time.Now()
	go func() {
		var peak, mapped int64
		var total time.Duration
		for pause := minSamplePause; ; {
			select {
			case <-done:
				return
			case <-time.After(pause):
			}
			cost := cpuCost(func() { peak, mapped = max(peak, a.memoryInUse(peak)), max(mapped, a.largestMapping()) })
			a.usage.mu.Lock()
			select {
			case <-done: // the cgroup may be another attempt's by now
			default:
				a.usage.peak, a.usage.mapped, a.usage.sampled = peak, mapped, peak > 0
			}
			a.usage.mu.Unlock()
			total += cost
			pause = samplePause(time.Since(began), cost, total)
		}
	}()
	return func() { close(done) }
}

// memoryInUse returns the bytes that a memory limit must allow the attempt now: without cached
// files, and with shared pages counted once. A result up to floor may be too high.
func (a *attempt) memoryInUse(floor int64) int64 {
	if used, ok := a.cgroup.Memory(); ok {
		return used
	}
	return confine.MemoryOf(append(a.family.of(a), a.pid), floor)
}

// largestMapping returns the most bytes of mapped files that one of the attempt's processes has in
// memory. A cgroup would not tell: it lacks the pages that others have read first.
func (a *attempt) largestMapping() (most int64) {
	for _, pid := range append(a.family.of(a), a.pid) {
		most = max(most, confine.MappedBytes(pid))
	}
	return most
}

// cpuCost returns the processor time that f takes.
func cpuCost(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before) // every Linux has this clock
	f()
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)
	return time.Duration(after.Nano() - before.Nano())
}
