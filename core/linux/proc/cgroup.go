package proc

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"hb/core/linux/cgroupfs"
)

// A Cgroup is the directory of a cgroup in the unified hierarchy. Its methods cover
// the cgroups nested in it. The empty Cgroup contains nothing.
type Cgroup string

// newCgroup creates a cgroup below that of this process, or returns the empty one.
func newCgroup(name string) Cgroup {
	own, err := cgroupfs.OwnDir()
	if err != nil {
		return ""
	}
	dir := filepath.Join(own, name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return ""
	}
	return Cgroup(dir)
}

// Nested returns the cgroups directly below g.
func (g Cgroup) Nested() (nested []Cgroup) {
	var st unix.Stat_t
	if g == "" || unix.Stat(string(g), &st) != nil || st.Nlink == 2 { // each subdirectory adds a link
		return nil
	}
	entries, err := os.ReadDir(string(g))
	if err != nil {
		return nil
	}
	for _, e := range entries {
		if e.IsDir() {
			nested = append(nested, Cgroup(filepath.Join(string(g), e.Name())))
		}
	}
	return nested
}

// Pids returns the processes in g.
func (g Cgroup) Pids() (pids []int) {
	if g == "" {
		return nil
	}
	if list, err := os.ReadFile(filepath.Join(string(g), "cgroup.procs")); err == nil {
		for word := range strings.FieldsSeq(string(list)) {
			if pid, err := strconv.Atoi(word); err == nil && pid > 0 { // 0: in another PID namespace
				pids = append(pids, pid)
			}
		}
	}
	for _, inner := range g.Nested() {
		pids = append(pids, inner.Pids()...)
	}
	return pids
}

// Kill kills the processes in g at once, whoever owns them and however fast they
// fork. Before Linux 5.14 it does nothing.
func (g Cgroup) Kill() { g.write("cgroup.kill", "1") }

// Remove removes g as far as it is empty.
func (g Cgroup) Remove() {
	for _, inner := range g.Nested() {
		inner.Remove()
	}
	if g != "" {
		_ = unix.Rmdir(string(g)) // one that is in use stays
	}
}

// dissolve moves the processes of g into its parent, and removes g.
func (g Cgroup) dissolve() {
	parent := Cgroup(filepath.Dir(string(g)))
	for range 3 { // they may fork meanwhile
		for _, pid := range g.Pids() {
			parent.write("cgroup.procs", strconv.Itoa(pid))
		}
	}
	g.Remove()
}

// write writes a control file, if that is possible. Callers use signals as well.
func (g Cgroup) write(file, value string) {
	if g != "" {
		_ = os.WriteFile(filepath.Join(string(g), file), []byte(value), 0)
	}
}
