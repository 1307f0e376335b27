// Package cgroup finds the control groups of a process, and reads their limits.
package cgroup

import (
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
