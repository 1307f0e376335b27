package systemd

import "hb/core/linux/cgroupfs"

// ServiceLimits returns the limits on this process's service that do not reach its tasks, by the
// names of systemd's settings. It omits TasksMax, which systemd sets by default.
func ServiceLimits() (names []string) {
	if !Apart() {
		return nil
	}
	dir, err := cgroupfs.OwnDir()
	if err != nil {
		return nil
	}
	for _, limit := range [][2]string{
		{"MemoryMax", "memory.max"}, {"MemoryHigh", "memory.high"}, {"CPUQuota", "cpu.max"},
		{"AllowedCPUs", "cpuset.cpus"}, {"IO limits", "io.max"},
	} {
		if value := cgroupfs.Fields(dir, limit[1]); len(value) > 0 && value[0] != "max" {
			names = append(names, limit[0])
		}
	}
	return names
}
