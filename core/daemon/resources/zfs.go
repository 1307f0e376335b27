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
	size := arcFigure(stats, "size")
	if size > total { // a container sees its own meminfo, and the ARC of its host
		return available
	}
	reclaimable := size - min(size, arcFigure(stats, "c_min"))
	return max(available, min(total, available+reclaimable))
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
