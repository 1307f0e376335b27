package confine

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"hb/core/linux/cgroupfs"
	"hb/core/linux/proc"
)

// unreclaimable are the lines of memory.stat that count as memory in use.
var unreclaimable = []string{"anon ", "shmem ", "kernel_stack ", "pagetables ", "sock ", "slab_unreclaimable "}

// Memory returns the bytes that a memory limit must allow the cgroup now, which excludes cached files.
// It reports false if the cgroup does not count memory.
func (g *Group) Memory() (used int64, ok bool) {
	if g == nil || g.memoryStat == nil {
		return 0, false
	}
	return sumFields(g.memoryStat, unreclaimable...), true
}

// FinalUsage returns the processor time of an attempt that has ended, or 0 if that is unknown, and
// the bytes of shared memory that it has left. The caller calls it once for each attempt.
func (g *Group) FinalUsage() (cpu time.Duration, shared int64) {
	if total := time.Duration(sumFields(g.cpuStat, "usage_usec ")) * time.Microsecond; total > 0 {
		cpu = total - g.cpuBefore
		g.cpuBefore = total
	}
	shared = sumFields(g.memoryStat, "shmem ")
	if shared > 0 {
		g.charged = true
	}
	return cpu, shared
}

// MemoryOfAttempt returns the bytes in use by the attempt whose first process is pid.
// Only a cgroup shows the attempt's files in a tmpfs. Without one, its processes are measured.
func MemoryOfAttempt(dataDir string, pid int) uint64 {
	node, nodeErr := NodeName(dataDir)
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
		pids = append(pids, proc.Offspring(pids[i])...)
	}
	return uint64(MemoryOf(pids[:min(len(pids), most)], 0))
}

// MemoryOf returns the bytes that some processes use, without cached files and with shared pages
// counted once. A result up to floor may be too high.
func MemoryOf(pids []int, floor int64) int64 {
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

// procBytes is sumFields for a file of a process that counts in KiB.
func procBytes(pid int, file string, names ...string) int64 {
	var buf [4096]byte
	text, _ := proc.ReadShort("/proc/"+strconv.Itoa(pid)+"/"+file, buf[:]) // empty if it has exited
	return sumLines(text, names) << 10
}

// sumFields adds up the named numbers in a kernel file. It returns 0 if f is nil or closed.
func sumFields(f *os.File, names ...string) int64 {
	if f == nil {
		return 0
	}
	var buf [8 << 10]byte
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

// MappedBytes returns how many bytes of mapped files a process has in memory.
func MappedBytes(pid int) int64 { return procBytes(pid, "status", "RssFile:") }
