package runnerd

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/linux/cgroupfs"
	"hb/core/tasks/spool"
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
func (m *meter) readCgroup(g *cgroup) {
	if g == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if total := time.Duration(sumFields(g.cpuStat, "usage_usec ")) * time.Microsecond; total > 0 {
		m.counted, g.cpuBefore = total-g.cpuBefore, total
	}
	if left := sumFields(g.memoryStat, "shmem "); left > 0 {
		m.peak, g.charged = max(m.peak, left), true
	}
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

// unreclaimable are the lines of memory.stat that count as memory in use.
var unreclaimable = []string{"anon ", "shmem ", "kernel_stack ", "pagetables ", "sock ", "slab_unreclaimable "}

// memoryInUse returns the bytes that a memory limit must allow the attempt now: without cached
// files, and with shared pages counted once. A result up to floor may be too high.
func (a *attempt) memoryInUse(floor int64) int64 {
	if g := a.cgroup; g != nil && g.memoryStat != nil {
		return sumFields(g.memoryStat, unreclaimable...)
	}
	return memoryOf(append(a.family.of(a), a.pid), floor)
}

// MemoryOfAttempt is memoryInUse for the daemon, which knows only the first process of an attempt.
// Only a cgroup shows the attempt's files in a tmpfs. Without one, its processes are measured.
func MemoryOfAttempt(dataDir string, pid int) uint64 {
	node, nodeErr := nodeName(dataDir)
	dir, dirErr := cgroupfs.DirOf(pid)
	if nodeErr == nil && dirErr == nil {
		if used, ok := memoryOfCgroup(dir, node); ok {
			return used
		}
	}
	return memoryOfTree(pid)
}

// memoryOfCgroup returns the bytes in use by the attempt whose cgroup is dir or contains it. It reports
// false if dir belongs to no attempt of the node, or if the cgroup does not count memory.
func memoryOfCgroup(dir, node string) (used uint64, ok bool) {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		parent := filepath.Base(filepath.Dir(dir))
		if strings.TrimSuffix(parent, keepSuffix) == rootPrefix+"-"+node {
			stat, err := os.ReadFile(filepath.Join(dir, "memory.stat"))
			return uint64(sumLines(stat, unreclaimable)), err == nil
		}
	}
	return 0, false
}

// memoryOfTree returns the bytes that a process and its descendants use, without cached files. It
// looks at no more than 1,000 processes.
func memoryOfTree(pid int) uint64 {
	const most = 1000
	pids := []int{pid}
	for i := 0; i < len(pids) && len(pids) < most; i++ {
		pids = append(pids, Offspring(pids[i])...)
	}
	return uint64(memoryOf(pids[:min(len(pids), most)], 0))
}

// memoryOf is memoryInUse for a list of processes.
func memoryOf(pids []int, floor int64) int64 {
	var resident, proportional int64
	each := make([]int64, len(pids))
	for i, pid := range pids {
		each[i] = procBytes(pid, "status", "RssAnon:", "RssShmem:")
		resident += each[i]
	}
	if resident <= floor || len(pids) == 1 {
		return resident
	}
	for i, pid := range pids { // this walks their page tables
		if n := procBytes(pid, "smaps_rollup", "Pss_Anon:", "Pss_Shmem:"); n > 0 {
			proportional += n
		} else if each[i] > 0 { // it has exited, or the kernel does not tell
			proportional += procBytes(pid, "status", "RssAnon:", "RssShmem:")
		}
	}
	return proportional
}

// largestMapping returns the most bytes of mapped files that one of the attempt's processes has in
// memory. A cgroup would not tell: it lacks the pages that others have read first.
func (a *attempt) largestMapping() (most int64) {
	for _, pid := range append(a.family.of(a), a.pid) {
		most = max(most, procBytes(pid, "status", "RssFile:"))
	}
	return most
}

// procBytes is sumFields for a file of a process that counts in KiB.
func procBytes(pid int, file string, names ...string) int64 {
	var buf [4096]byte
	text, _ := readShort("/proc/"+strconv.Itoa(pid)+"/"+file, buf[:]) // empty if it has exited
	return sumLines(text, names) << 10
}

// sumFields adds up the named numbers in a kernel file. It returns 0 if f is nil or closed.
func sumFields(f *os.File, names ...string) int64 {
	if f == nil {
		return 0
	}
	buf := buffers.Get().(*[spool.MaxRecord]byte)
	defer buffers.Put(buf)
	n, _ := f.ReadAt(buf[:], 0)
	return sumLines(buf[:n], names)
}

func sumLines(text []byte, names []string) (sum int64) {
	for line := range bytes.Lines(text) {
		for _, name := range names {
			if rest, ok := bytes.CutPrefix(line, []byte(name)); ok {
				n, _ := strconv.ParseInt(string(bytes.Trim(rest, " \t\nkB")), 10, 64)
				sum += n
			}
		}
	}
	return sum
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
