// Package cgroupfs finds the control groups of a process, and reads their limits.
package cgroupfs

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// Root is where the hierarchies are usually mounted.
const Root = "/sys/fs/cgroup"

// Dirs returns the directories of a process's groups and their ancestors, in all hierarchies.
func Dirs(pid int) (dirs []string) {
	for _, g := range groupsOf(procfs.NewProc(pid)) {
		dirs = append(dirs, ancestors(Root, strings.Join(g.Controllers, ","), g.Path)...)
	}
	return dirs
}

// groupsOf returns the groups of a process, or none after any error.
func groupsOf(p procfs.Proc, err error) (groups []procfs.Cgroup) {
	if err == nil {
		groups, _ = p.Cgroups()
	}
	return groups
}

var errNotVisible = errors.New("cgroup v2 is not completely visible here")

// OwnPath returns the path of this process in the unified hierarchy.
func OwnPath() (string, error) { return pathOf("self") }

// pathOf is OwnPath for the process with the given directory in /proc.
func pathOf(process string) (string, error) {
	groups, err := os.ReadFile("/proc/" + process + "/cgroup")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(groups)) {
		if path, is := strings.CutPrefix(strings.TrimSpace(line), "0::"); is {
			return path, nil
		}
	}
	return "", errNotVisible
}

// OwnDir returns the directory of the cgroup of this process.
func OwnDir() (string, error) { return dirOf("self") }

// DirOf returns the directory of a process's cgroup in the unified hierarchy.
func DirOf(pid int) (string, error) { return dirOf(strconv.Itoa(pid)) }

func dirOf(process string) (string, error) {
	path, err := pathOf(process)
	if err != nil {
		return "", err
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	for mount := range strings.Lines(string(mounts)) {
		before, after, _ := strings.Cut(mount, " - ")
		fields := strings.Fields(before)
		if len(fields) > 4 && strings.HasPrefix(after, "cgroup2 ") && fields[3] == "/" {
			return filepath.Join(fields[4], path), nil
		}
	}
	return "", errNotVisible
}

// Limits reads the limits of a process's control groups and their ancestors, in both versions.
type Limits struct {
	cpu, memory []string // directories of the groups, by what they limit
}

// OwnLimits returns the limits of this process. With parentsOnly, its own groups are left out.
func OwnLimits(parentsOnly bool) Limits {
	all := groupsOf(procfs.Self())
	if parentsOnly {
		for i := range all {
			all[i].Path = filepath.Dir(all[i].Path)
		}
	}
	return findLimits(Root, all)
}

func findLimits(root string, all []procfs.Cgroup) (g Limits) {
	for _, c := range all {
		if len(c.Controllers) == 0 || len(c.Controllers) == 1 && c.Controllers[0] == "" { // version 2
			g.cpu = append(g.cpu, ancestors(root, "", c.Path)...)
			g.memory = append(g.memory, ancestors(root, "", c.Path)...)
		}
		for _, controller := range c.Controllers {
			switch controller {
			case "cpu":
				g.cpu = append(g.cpu, ancestors(root, strings.Join(c.Controllers, ","), c.Path)...)
			case "memory":
				g.memory = append(g.memory, ancestors(root, "memory", c.Path)...)
			}
		}
	}
	return g
}

// ancestors returns the directories of a group and its ancestors. In a container only the root may
// exist, and is then the container's own group.
func ancestors(root, controller, path string) (dirs []string) {
	for path = filepath.Clean("/" + path); ; path = filepath.Dir(path) {
		dirs = append(dirs, filepath.Join(root, controller, path))
		if path == "/" {
			return dirs
		}
	}
}

// Processors returns how many processors the groups allow, or +Inf.
func (g Limits) Processors() float64 {
	least := math.Inf(1)
	for _, dir := range g.cpu {
		var quota, period float64
		if words := strings.Fields(Read(dir, "cpu.max")); len(words) == 2 {
			quota, period = number(words[0]), number(words[1])
		} else {
			quota, period = number(Read(dir, "cpu.cfs_quota_us")), number(Read(dir, "cpu.cfs_period_us"))
		}
		if quota > 0 && period > 0 {
			least = min(least, quota/period)
		}
	}
	return least
}

// Pruned returns g without the groups that have no memory limit now, for frequent reading.
func (g Limits) Pruned() Limits {
	var those []string
	for _, dir := range g.memory {
		if _, _, limits := (Limits{memory: []string{dir}}).MemoryLeft(); limits {
			those = append(those, dir)
		}
	}
	return Limits{cpu: g.cpu, memory: those}
}

// Memory returns the lowest memory limit in bytes, or math.MaxUint64.
func (g Limits) Memory() uint64 {
	least := uint64(math.MaxUint64)
	for _, dir := range g.memory {
		if _, limit, limited := (Limits{memory: []string{dir}}).MemoryLeft(); limited {
			least = min(least, limit)
		}
	}
	return least
}

// MemoryLeft returns the free bytes and the limit of the group with the least free memory, if any
// has a limit. Inactive file cache counts as free.
func (g Limits) MemoryLeft() (left, limit uint64, limited bool) {
	return g.memoryLeft("inactive_file")
}

// MemoryAvailable returns the bytes that the groups allow beyond what is in use, or math.MaxUint64.
// All file cache counts as free.
func (g Limits) MemoryAvailable() uint64 {
	left, _, limited := g.memoryLeft("inactive_file", "active_file")
	if !limited {
		return math.MaxUint64
	}
	return left
}

// memoryLeft is MemoryLeft with the figures of memory.stat that count as free.
func (g Limits) memoryLeft(caches ...string) (left, limit uint64, limited bool) {
	for _, dir := range g.memory {
		most, used, prefix := number(Read(dir, "memory.max")), number(Read(dir, "memory.current")), ""
		if most <= 0 {
			most, used, prefix = number(Read(dir, "memory.limit_in_bytes")), number(Read(dir, "memory.usage_in_bytes")), "total_"
		}
		if most <= 0 || most > 1<<60 { // version 1 says "none" by a huge number
			continue
		}
		stat := "\n" + Read(dir, "memory.stat")
		for _, cache := range caches {
			_, rest, _ := strings.Cut(stat, "\n"+prefix+cache+" ")
			word, _, _ := strings.Cut(rest, "\n")
			used -= max(0, number(word))
		}
		free := uint64(min(most, max(0, most-max(0, used))))
		if !limited || free < left {
			left, limit, limited = free, uint64(most), true
		}
	}
	return left, limit, limited
}

// Read returns a file of the group at dir without surrounding space, or "" on error.
func Read(dir, file string) string {
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// number parses a number. It returns -1 for anything else, such as "max".
func number(word string) float64 {
	n, err := strconv.ParseFloat(word, 64)
	if err != nil || math.IsNaN(n) {
		return -1
	}
	return n
}

// Fields returns the words in a file of the group at dir, or none on error.
func Fields(dir, file string) []string { return strings.Fields(Read(dir, file)) }

// Write writes to a file of the group at dir. It does not create the file.
func Write(dir, file, value string) error {
	f, err := os.OpenFile(filepath.Join(dir, file), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(value)
	return err
}
