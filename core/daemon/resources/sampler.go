package resources

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux/cgroupfs"
	"hb/core/linux/proc"
)

// userHz is how many ticks /proc counts in a second, the same on every Linux.
const userHz = 100

// Options configures a Sampler.
type Options struct {
	DataDir string
	Dev     bool // report the reference strength instead of measuring it
	// TaskProcesses returns the running attempts, and the processor time of the ended ones.
	TaskProcesses func() (pids []int, spent time.Duration)
}

// Sampler measures the machine's load: what is used by anything but hb's tasks.
type Sampler struct {
	stat, memory procFile
	pressure     pressure
	queue        runQueue
	cgroup       cgroupfs.Limits
	strength     strength
	dev          bool // all machines count alike
	processes    func() ([]int, time.Duration)
	// The last sample, in seconds of processor time of all processors.
	busy, total float64
	tasks       time.Duration
}

// NewSampler returns a Sampler, which the caller must close.
func NewSampler(o Options) (*Sampler, error) {
	stat, err := openProc("/proc/stat")
	if err != nil {
		return nil, err
	}
	memory, err := openProc("/proc/meminfo")
	if err != nil {
		stat.close()
		return nil, err
	}
	s := &Sampler{stat: stat, memory: memory, pressure: openPressure(), queue: openRunQueue(), cgroup: taskLimits().Pruned(), processes: o.TaskProcesses, dev: o.Dev}
	if !o.Dev {
		s.strength = loadStrength(o.DataDir)
	}
	return s, nil
}

// Close closes the sampler's files.
func (s *Sampler) Close() {
	s.stat.close()
	s.memory.close()
	s.pressure.close()
	s.queue.close()
}

// Waiting returns how many times longer this process has lately waited for a processor than run.
func (s *Sampler) Waiting() int { return s.queue.waiting() }

// Sample returns the load since the previous call or, the first time, since boot.
func (s *Sampler) Sample() (core.Load, error) {
	text, err := s.stat.head()
	if err != nil {
		return core.Load{}, err
	}
	busy, total, err := parseProcessors(text)
	if err != nil {
		return core.Load{}, err
	}
	if text, err = s.memory.head(); err != nil {
		return core.Load{}, err
	}
	memory := memoryOf(text, "MemTotal:")
	available := availableMemory(text)
	pids, tasks := s.processes()
	tasks += cpuTime(pids)
	others := permilleOf(busy-s.busy-max(0, (tasks-s.tasks).Seconds()), total-s.total)
	all := permilleOf(busy-s.busy, total-s.total)
	s.busy, s.total, s.tasks = busy, total, tasks

	if left, limit, limited := s.cgroup.MemoryLeft(); limited && left < available {
		memory, available = limit, max(1, left)
	}
	load := core.Load{BusyPermille: others, Stress: max(all, s.pressure.worst())}
	if available > 0 || strings.Contains(text, "MemAvailable:") { // 0 would mean that it is unknown
		load.FreeMemoryMiB = max(1, uint32(available>>20))
	}
	if memory > 0 && available > 0 {
		load.Stress = max(load.Stress, memoryStress(available, memory))
	}
	if s.dev {
		load.Strength, load.Slowdown = 1000, 1000
		return load, nil
	}
	load.Strength, load.Slowdown = s.strength.permille(), 1000
	if len(pids) > 0 { // an idle machine may sleep
		load.Slowdown = s.strength.slowdown()
	}
	return load, nil
}

// memoryStress is 0 as long as a quarter of the memory is available, and grows
// to 1000 when nothing is: until then the kernel only uses memory well.
func memoryStress(available, total uint64) uint16 {
	quarter := total / 4
	if quarter == 0 || available >= quarter {
		return 0
	}
	return uint16(1000 - available*1000/quarter)
}

// permilleOf returns part/whole in permille. It clamps the result, because the figures come from
// different moments.
func permilleOf(part, whole float64) uint16 {
	if whole <= 0 || part <= 0 {
		return 0
	}
	return uint16(min(1000, part/whole*1000))
}

// procFile is a file of /proc that stays open, outside Go's poller: reopening costs six times as
// much as reading. Parsing all of it with procfs would dominate an idle node's time.
type procFile struct{ fd int }

func openProc(path string) (procFile, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return procFile{}, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return procFile{fd}, nil
}

// head returns the current first 256 bytes of the file.
func (f procFile) head() (string, error) {
	var text [256]byte
	n, err := unix.Pread(f.fd, text[:], 0)
	if err != nil {
		return "", err
	}
	return string(text[:n]), nil
}

func (f procFile) close() { _ = unix.Close(f.fd) }

// memoryOf finds a line of /proc/meminfo, in bytes; 0 where it is missing.
func memoryOf(text, label string) uint64 {
	_, rest, found := strings.Cut(text, label)
	fields := strings.Fields(rest)
	if !found || len(fields) == 0 {
		return 0
	}
	kib, err := strconv.ParseUint(fields[0], 10, 54)
	if err != nil {
		return 0
	}
	return kib << 10
}

// parseProcessors reads "cpu user nice system idle iowait irq softirq steal …"
// in ticks; guest time is part of user time.
func parseProcessors(text string) (busy, total float64, err error) {
	first, _, _ := strings.Cut(text, "\n")
	fields := strings.Fields(first)
	if len(fields) < 9 || fields[0] != "cpu" {
		return 0, 0, fmt.Errorf("/proc/stat begins with %q", first)
	}
	var all, resting uint64
	for i, field := range fields[1:9] {
		ticks, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return 0, 0, fmt.Errorf("/proc/stat begins with %q: %w", first, err)
		}
		const idle, iowait = 3, 4
		all += ticks
		if i == idle || i == iowait {
			resting += ticks
		}
	}
	return float64(all-resting) / userHz, float64(all) / userHz, nil
}

// cpuTime returns the processor time of some processes and their descendants. An ended descendant
// counts only if its parent has waited for it.
func cpuTime(pids []int) time.Duration {
	const most = 1000 // processes looked at in one sample
	var total uint
	queue := slices.Clone(pids)
	for looked := 0; len(queue) > 0 && looked < most; looked++ {
		pid := queue[0]
		queue = queue[1:]
		p, err := procfs.NewProc(pid)
		if err != nil {
			continue
		}
		stat, err := p.Stat()
		if err != nil {
			continue
		}
		total += stat.UTime + stat.STime + uint(max(stat.CUTime, 0)) + uint(max(stat.CSTime, 0))
		queue = append(queue, proc.Offspring(pid)...)
	}
	return time.Duration(total) * time.Second / userHz
}
