package proc

import (
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// A Tree describes processes: those that any of its fields selects, and all their
// descendants. A zero field selects none. The calling process is never selected.
type Tree struct {
	Cgroup  Cgroup
	Parent  int      // selects the children of this process
	Session int      // selects the members of this session
	Env     []string // selects the processes that carry all of these variables
}

// Pids returns the living processes of the tree.
func (t Tree) Pids() []int {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return t.Cgroup.Pids()
	}
	var found []int
	inCgroup := t.Cgroup.Pids()
	stats, children := map[int]Stat{}, map[int][]int{}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || pid == os.Getpid() {
			continue
		}
		s, ok := StatOf(pid)
		if !ok {
			continue
		}
		stats[pid] = s
		if t.Parent != 0 && s.Parent == t.Parent || t.Session != 0 && s.Session == t.Session ||
			slices.Contains(inCgroup, pid) || len(t.Env) > 0 && Carries(pid, t.Env...) {
			found = append(found, pid)
		} else {
			children[s.Parent] = append(children[s.Parent], pid)
		}
	}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
	}
	return slices.DeleteFunc(found, func(pid int) bool { return !stats[pid].Alive() })
}

// Kill kills the tree and waits up to limit for its end. It returns the processes
// that are left: they are stuck in the kernel, or may not be signalled.
func (t Tree) Kill(limit time.Duration) (left []int) {
	deadline := time.Now().Add(limit)
	// A process that forks and exits during a scan can hide its child from that scan.
	for clean := 0; clean < 2; {
		left = t.Pids() // first: a killed parent no longer leads to its children
		t.Cgroup.Kill()
		for _, pid := range left {
			send(pid, unix.SIGKILL)
		}
		if len(left) == 0 {
			clean++
			continue
		}
		if clean = 0; time.Now().After(deadline) {
			return left
		}
		awaitAll(left, min(100*time.Millisecond, time.Until(deadline)))
	}
	return nil
}

// awaitAll waits up to limit for processes to end.
func awaitAll(pids []int, limit time.Duration) {
	deadline := time.Now().Add(limit)
	for _, pid := range pids {
		AwaitEnd(pid, time.Until(deadline))
	}
}
