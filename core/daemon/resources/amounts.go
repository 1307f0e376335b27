package resources

import (
	"math"
	"os"
	"runtime"
	"slices"
	"strings"

	"hb/core/config"
	"hb/core/linux/cgroupfs"
	"hb/core/linux/systemd"
	"hb/core/wire"
)

// Amounts returns what tasks can reserve here: the configured amounts, and the usable memory and
// processors unless those are configured.
func Amounts(c *config.Config) []*wire.Amount {
	words := c.Node.Has
	for _, own := range []*wire.Amount{
		{Name: wire.Memory, Amount: Memory() >> 20 << 20},
		{Name: wire.Processors, Amount: milliCPUs(taskLimits())},
	} {
		if own.Amount > 0 && !hasAmount(words, own.Name) {
			words = append(words[:len(words):len(words)], own.Word())
		}
	}
	return withoutHiddenGPUs(c, words.List())
}

func hasAmount(words config.Amounts, name string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, name+"=") })
}

// Memory returns how many bytes of memory tasks can use, or 0 if that is unknown.
func Memory() uint64 {
	text, _ := os.ReadFile("/proc/meminfo") // memoryOf returns 0 without it
	return min(memoryOf(string(text), "MemTotal:"), taskLimits().Memory())
}

// MemoryLeft returns how many more bytes tasks can use now, counting cache that the kernel or ZFS
// can reclaim. If that is unknown, it returns more than any machine has.
func MemoryLeft() uint64 {
	left := uint64(math.MaxInt64)
	if text, _ := os.ReadFile("/proc/meminfo"); strings.Contains(string(text), "MemAvailable:") {
		left = availableMemory(string(text))
	}
	return min(left, taskLimits().MemoryAvailable())
}

// milliCPUs returns the usable processors in thousandths, rounded down to the hundredths that the
// kernel enforces.
func milliCPUs(g cgroupfs.Limits) uint64 {
	return uint64(math.Floor(100*min(float64(runtime.NumCPU()), g.Processors()))) * 10
}

// slotsFor returns one slot for each core that the control groups allow, rounded up.
func slotsFor(cores int, granted float64) int {
	return max(1, int(math.Ceil(min(float64(cores), granted))))
}

// DefaultSlots returns how many tasks run at once unless that is configured.
func DefaultSlots() int { return slotsFor(runtime.NumCPU(), taskLimits().Processors()) }

// taskLimits returns the limits that this process shares with its tasks.
func taskLimits() cgroupfs.Limits { return cgroupfs.OwnLimits(systemd.Apart()) }
