package runnerd

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hb/core/linux/cgroupfs"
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
	limiting := words(dir, "cgroup.subtree_control")
	if top(dir) || len(words(dir, "cgroup.procs")) == 0 || stepAside(dir) {
		for _, controller := range controllers() { // each on its own
			if !slices.Contains(limiting, controller) {
				_ = set(dir, "cgroup.subtree_control", "+"+controller) // Unlimited names what is missing
			}
		}
	}
	return words(dir, "cgroup.subtree_control")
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
		_ = set(group, "memory.min", strconv.Itoa(protectedMemory)) // only root may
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
	if !slices.Equal(words(dir, "cgroup.procs"), []string{self}) {
		return false
	}
	aside := filepath.Join(dir, leaf)
	if err := os.Mkdir(aside, 0o755); err != nil && !os.IsExist(err) {
		return false
	}
	return set(aside, "cgroup.procs", self) == nil
}

// Unlimited are the names of the limits in hb.toml that would not bind tasks which
// this process has begun, sorted: the kernel does not give their controllers.
func Unlimited() []string {
	var able []string
	if own, err := cgroupfs.OwnDir(); err == nil {
		able = words(own, "cgroup.subtree_control")
		if s := ownScope(nil); s != nil {
			able = words(s.delegated(own), "cgroup.controllers")
		}
	}
	return without(able)
}

// NoLimits says of limits, by their keys in hb.toml, that they do not bind.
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

// unbound are those of an attempt's limits that do not bind it.
func unbound(e *wire.RunnerExec, missing []string) (limits []string) {
	l := e.GetLimits()
	wanted := map[string]bool{
		"memory": l.GetMemoryBytes() > 0, "cpu": l.GetCpuPercent() > 0,
		"processes": l.GetProcesses() > 0 && e.GetUser().GetUid() == 0 && os.Geteuid() == 0, // others' are counted by their user
	}
	return slices.DeleteFunc(slices.Clone(missing), func(limit string) bool { return !wanted[limit] })
}

// delegated is where the manager of the scope has its controllers: at the top of the
// hierarchy, or, a user's, in its own service. own is the service's cgroup.
func (s *scope) delegated(own string) string {
	path, err := cgroupfs.OwnPath()
	if err != nil {
		return own
	}
	top := strings.TrimSuffix(own, path)
	if before, after, is := strings.Cut(path, "/user@"); s.user && is {
		name, _, _ := strings.Cut(after, "/")
		return top + before + "/user@" + name
	}
	return top
}

// words reads a list in a file of a cgroup; none where there is no such file.
func words(dir, file string) []string {
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		return nil
	}
	return strings.Fields(string(text))
}

// set writes to a file of a cgroup, which must be there.
func set(dir, file, value string) error {
	f, err := os.OpenFile(filepath.Join(dir, file), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(value)
	return err
}
