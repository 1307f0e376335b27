package resources

import (
	"os"
	"strconv"
	"strings"
)

// arcStats has the figures of the ARC, the cache of ZFS.
const arcStats = "/proc/spl/kstat/zfs/arcstats"

// availableMemory returns how many more bytes programs can get, given the text of /proc/meminfo.
func availableMemory(meminfo string) uint64 {
	stats, _ := os.ReadFile(arcStats) // it is missing without ZFS
	return availableWithARC(meminfo, string(stats))
}

// availableWithARC adds to MemAvailable what the ARC gives up when programs need memory. The kernel
// does not count that, because the ARC is no part of the page cache.
func availableWithARC(meminfo, stats string) uint64 {
	available := memoryOf(meminfo, "MemAvailable:")
	total := memoryOf(meminfo, "MemTotal:")
	if !isOwnARC(stats, total) {
		return available
	}
	size := arcFigure(stats, "size")
	reclaimable := size - min(size, arcFigure(stats, "c_min"))
	if strings.Contains(stats, "\nmru_evictable_data ") { // dirty and pinned buffers stay
		var evictable uint64
		for _, name := range []string{"mru_evictable_data", "mru_evictable_metadata", "mfu_evictable_data", "mfu_evictable_metadata"} {
			evictable += arcFigure(stats, name)
		}
		reclaimable = min(reclaimable, evictable)
	}
	return max(available, min(total, available+reclaimable))
}

// isOwnARC reports whether the ARC lies in the memory of this machine, which has total bytes. A container
// sees its own meminfo, but the ARC of its host. An old ZFS does not give the size of the memory, but
// neither its ARC nor the limit for that can be larger.
func isOwnARC(stats string, total uint64) bool {
	hostMemory := max(arcFigure(stats, "memory_all_bytes"), arcFigure(stats, "c_max"), arcFigure(stats, "size"))
	return hostMemory <= total+total/100 // a balloon can change the total between the two readings
}

// arcFigure returns the value in a line "NAME TYPE VALUE" of arcstats, or 0.
func arcFigure(stats, name string) uint64 {
	_, rest, _ := strings.Cut(stats, "\n"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	fields := strings.Fields(line)
	if len(fields) != 2 {
		return 0
	}
	value, err := strconv.ParseUint(fields[1], 10, 64)
	if err != nil {
		return 0
	}
	return value
}
