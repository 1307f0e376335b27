package simulate

import (
	"os"
	"strconv"
	"strings"

	"hb/commands/render"
	"hb/core"
	"hb/core/linux/cgroupfs"
)

// smallHeap is the heap size up to which garbage is collected less often, to save time.
const smallHeap = 200 << 20

// checkMemory returns an error if a heap of this size does not fit into the available memory;
// 0 means unknown. Otherwise it returns the percentage for debug.SetGCPercent.
func checkMemory(what string, heap, available int64) (gcPercent int, err error) {
	switch need := 2 * heap; {
	case heap <= smallHeap:
		return 400, nil
	case available > 0 && need > available:
		return 0, core.Faultf(core.CodeUsage, "%s takes about %s of memory, and this machine has %s", what, render.Size(need), render.Size(available)).
			WithHint("fewer --nodes or --kills take less")
	}
	return 100, nil
}

// availableMemory returns how much memory this process can get without swapping, within the
// limit of its control group. It returns 0 if that is unknown.
func availableMemory() int64 {
	least := int64(0)
	tighten := func(free int64) {
		if free > 0 && (least == 0 || free < least) {
			least = free
		}
	}
	text, _ := os.ReadFile("/proc/meminfo")
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "MemAvailable:" {
			kib, _ := strconv.ParseInt(words[1], 10, 64)
			tighten(kib << 10)
		}
	}
	path, _ := cgroupfs.OwnPath() // or else the root
	limit, used := groupBytes(path, "memory.max"), groupBytes(path, "memory.current")
	if limit > 0 {
		tighten(max(1, limit-used))
	}
	return least
}

// groupBytes reads a number from a file of a control group (version 2), or returns 0.
func groupBytes(path, name string) int64 {
	n, _ := strconv.ParseInt(cgroupfs.Read(cgroupfs.Root+path, name), 10, 64)
	return n
}
