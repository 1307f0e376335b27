// Package cgroupfs finds the control groups of a process, and reads their limits.
package cgroupfs

import (
	"errors"
	"os"
	"path/filepath"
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
func OwnPath() (string, error) {
	mine, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(mine)) {
		if path, is := strings.CutPrefix(strings.TrimSpace(line), "0::"); is {
			return path, nil
		}
	}
	return "", errNotVisible
}

// OwnDir returns the directory of the cgroup of this process.
func OwnDir() (string, error) {
	path, err := OwnPath()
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
