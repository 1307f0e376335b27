package confine

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hb/core/linux/cgroupfs"
	"hb/core/linux/systemd"
	"hb/core/wire"
)

// controllers are those of cgroup v2 that limit tasks: the limits of hb.toml by the
// controllers that they need.
func controllers() map[string]string {
	return map[string]string{"memory": "memory", "cpu": "cpu", "processes": "pids"}
}

// leaf is the cgroup of this process itself, where limits bind: cgroups below one
// that holds processes cannot be limited.
const leaf = "runner"

// enable has the kernel limit what is in the cgroups below a directory, as far as it
// has the controllers, and returns those that limit there. Where a cgroup with processes
// gets controllers of threads, no process can begin below it: that must not be.
func enable(dir string) []string {
	limiting := cgroupfs.Fields(dir, "cgroup.subtree_control")
	if top(dir) || len(cgroupfs.Fields(dir, "cgroup.procs")) == 0 || stepAside(dir) {
		for _, controller := range controllers() { // each on its own
			if !slices.Contains(limiting, controller) {
				_ = cgroupfs.Write(dir, "cgroup.subtree_control", "+"+controller) // Unlimited names what is missing
			}
		}
	}
	return cgroupfs.Fields(dir, "cgroup.subtree_control")
}

// protectedMemory is how many bytes the kernel does not reclaim from this process.
const protectedMemory = 32 << 20

// protectLeaf sets memory.min for the leaf below dir, if there is one, and for dir, whose value caps the
// leaf's. It keeps what an administrator has set.
func protectLeaf(dir string) {
	for _, group := range []string{filepath.Join(dir, leaf), dir} {
		if cgroupfs.Read(group, "memory.min") != "0" {
			return
		}
		_ = cgroupfs.Write(group, "memory.min", strconv.Itoa(protectedMemory)) // only root may
	}
}

// top reports whether a cgroup is the first of all, which may hold processes, too.
func top(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "cgroup.type"))
	return os.IsNotExist(err)
}

// stepAside moves this process into a leaf below its cgroup, if it is alone there.
func stepAside(dir string) bool {
	self := strconv.Itoa(os.Getpid())
	if !slices.Equal(cgroupfs.Fields(dir, "cgroup.procs"), []string{self}) {
		return false
	}
	aside := filepath.Join(dir, leaf)
	if err := os.Mkdir(aside, 0o755); err != nil && !os.IsExist(err) {
		return false
	}
	return cgroupfs.Write(aside, "cgroup.procs", self) == nil
}

// Unlimited returns the sorted names of the limits in hb.toml that cannot be enforced on the tasks
// of this process, because the kernel does not provide their controllers.
func Unlimited() []string {
	var able []string
	if own, err := cgroupfs.OwnDir(); err == nil {
		able = cgroupfs.Fields(own, "cgroup.subtree_control")
		if s := systemd.OwnScope(nil); s != nil {
			able = cgroupfs.Fields(s.Delegated(own), "cgroup.controllers")
		}
	}
	return without(able)
}

// NoLimits returns a sentence which says that the limits with these keys in hb.toml are not enforced.
func NoLimits(keys []string) string {
	list := strings.Join(keys, ", ")
	if at := strings.LastIndex(list, ", "); at >= 0 {
		list = list[:at] + " and " + list[at+2:]
	}
	return "there is no cgroup controller for " + list + ", so these limits are not enforced"
}

// without lists the limits that need other controllers than these.
func without(able []string) (limits []string) {
	for limit, controller := range controllers() { // sorted below
		if !slices.Contains(able, controller) {
			limits = append(limits, limit)
		}
	}
	slices.Sort(limits)
	return limits
}

// Unbound returns the names of those limits of an attempt that the kernel does not enforce.
func (c *Pool) Unbound(e *wire.RunnerExec) (limits []string) {
	l := e.GetLimits()
	wanted := map[string]bool{
		"memory": l.GetMemoryBytes() > 0, "cpu": l.GetCpuPercent() > 0,
		"processes": l.GetProcesses() > 0 && e.GetUser().GetUid() == 0 && os.Geteuid() == 0, // others' are counted by their user
	}
	return slices.DeleteFunc(slices.Clone(c.limits), func(limit string) bool { return !wanted[limit] })
}
