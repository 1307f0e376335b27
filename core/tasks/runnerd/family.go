package runnerd

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux/proc"
)

// family knows which processes belong to which attempt.
type family struct {
	node func() core.NodeID
	// orphans lists the children of the first thread; nil where the kernel has no such file.
	// It stays open, since it is read at the end of every attempt.
	orphans *os.File

	// forking is held, shared, from a fork until its child is among the leaders.
	forking sync.RWMutex
	mu      sync.Mutex
	leaders map[int]*attempt
	unknown map[int][]*attempt // strays of whom nothing tells whose they are: who may own them
	owners  map[int]*attempt   // of strays in other sessions, as last seen: a zombie has no environment
	left    map[int]bool       // sessions of strays that go on after their attempt
	guards  map[int]bool       // watchdogs
}

func newFamily() *family {
	orphans, _ := os.Open(proc.ChildrenPath(os.Getpid(), os.Getpid()))
	return &family{orphans: orphans, leaders: map[int]*attempt{}, owners: map[int]*attempt{}, unknown: map[int][]*attempt{}, left: map[int]bool{}, guards: map[int]bool{}}
}

// adoptOrphans makes this process the parent of those whose own has ended.
func adoptOrphans() error {
	return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
}

// born starts a process and puts it among the leaders.
func (f *family) born(a *attempt, start func() (*process, *core.Fault)) (*process, *core.Fault) {
	f.forking.RLock()
	defer f.forking.RUnlock()
	p, bad := start()
	if bad != nil {
		return nil, bad
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leaders[p.pid] = a
	return p, nil
}

// forget takes a leader out again, before it is reaped.
func (f *family) forget(pid int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.owners, func(_ int, a *attempt) bool { return a == f.leaders[pid] })
	delete(f.leaders, pid)
}

// strays are the children of this process that are no leaders: orphans of
// attempts. Those that have ended are reaped. The kernel gives orphans to the
// first thread, which forks none itself.
func (f *family) strays() []int {
	if f.orphans == nil {
		return nil
	}
	self := os.Getpid()
	children := proc.PidsIn(f.orphans)
	if len(children) == 0 {
		return nil
	}
	f.forking.Lock() // whoever was in the list is among the leaders now
	f.forking.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(children, func(pid int) bool {
		if f.leaders[pid] != nil || f.guards[pid] {
			return true
		}
		s, ok := proc.StatOf(pid)
		if ok && !s.Alive() && s.Parent == self {
			var used unix.Rusage
			_, _ = unix.Wait4(pid, nil, unix.WNOHANG, &used)
			if a := cmp.Or(f.leaders[s.Session], f.owners[pid]); a != nil {
				a.usage.add(&used)
			}
			delete(f.unknown, pid)
			delete(f.owners, pid)
		}
		return !ok || !s.Alive() || s.Parent != self
	})
}

// contained returns the processes in an attempt's cgroup besides its leader. Without a cgroup, it
// returns those that would be in one.
func (f *family) contained(a *attempt) []int {
	if a.cgroup != nil {
		return slices.DeleteFunc(a.cgroup.Pids(), func(pid int) bool { return pid == a.pid })
	}
	pids := slices.DeleteFunc(f.strays(), func(pid int) bool { return !f.owns(a, pid) })
	f.mu.Lock()
	for _, pid := range pids {
		f.owners[pid] = a
	}
	f.mu.Unlock()
	return append(withOffspring(pids), f.descendants(a.pid)...)
}

// withOffspring returns processes and then their descendants, each once.
func withOffspring(pids []int) (all []int) {
	seen := map[int]bool{}
	for queue := slices.Clone(pids); len(queue) > 0; queue = queue[1:] {
		if pid := queue[0]; !seen[pid] {
			seen[pid] = true
			all = append(all, pid)
			queue = append(queue, proc.Offspring(pid)...)
		}
	}
	return all
}

// descendants are the children of a leader that lives, and theirs.
func (f *family) descendants(pid int) (pids []int) {
	for queue := []int{pid}; len(queue) > 0; queue = queue[1:] {
		more := proc.Offspring(queue[0])
		pids, queue = append(pids, more...), append(queue, more...)
	}
	return pids
}

// owns says whether a stray is an attempt's: by its session, by what is in its
// environment, or because nobody else is left who may have made it.
func (f *family) owns(a *attempt, pid int) bool {
	s, ok := proc.StatOf(pid)
	if !ok || s.Session == a.pid {
		return ok
	}
	if fence := fenceOf(pid, f.node()); fence != "" {
		return fence == a.fence.String()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.leaders[s.Session] != nil || f.left[s.Session] {
		return false // another's, who runs, or has left it
	}
	if _, seen := f.unknown[pid]; !seen {
		for _, other := range f.leaders {
			f.unknown[pid] = append(f.unknown[pid], other)
		}
	}
	f.unknown[pid] = slices.DeleteFunc(f.unknown[pid], func(o *attempt) bool { return o != a && f.leaders[o.pid] != o })
	return len(f.unknown[pid]) == 0 || len(f.unknown[pid]) == 1 && f.unknown[pid][0] == a
}

// signal sends a signal to everything of an attempt whose leader was not reaped yet. It signals
// whole process groups, parents first, so that no shell sees its child end and starts a command
// that misses the signal.
func (f *family) signal(a *attempt, sig syscall.Signal) {
	before := f.descendants(a.pid) // they change parents once the leader dies, and may then be missed
	a.targets.add(before)
	_ = unix.Kill(-a.pid, sig)
	if sig == syscall.SIGKILL {
		a.killCgroup()
	}
	signaled := map[int]bool{a.pid: true}
	signalGroups := func(pids []int) {
		for _, pid := range pids {
			if s, ok := proc.StatOf(pid); ok && s.Group > 1 && s.Group != unix.Getpgrp() && !signaled[s.Group] {
				signaled[s.Group] = true
				_ = unix.Kill(-s.Group, sig)
			}
		}
	}
	signalGroups(before)
	signalGroups(f.of(a))
}

// living are the processes of an attempt that have not ended, beside its leader.
func (f *family) living(a *attempt) []int {
	return slices.DeleteFunc(f.of(a), func(pid int) bool { s, ok := proc.StatOf(pid); return !ok || !s.Alive() })
}

// kill kills what an attempt has left behind, and waits for that. It returns false if a process
// is stuck in the kernel.
func (f *family) kill(a *attempt, left []int) (empty bool) {
	for deadline := time.Now().Add(reapPatience); ; left = f.living(a) {
		_ = unix.Kill(-a.pid, unix.SIGKILL) // the leader is not reaped yet, so the ID is still its own
		if len(left) == 0 || time.Now().After(deadline) {
			return len(left) == 0
		}
		a.killCgroup()
		for _, pid := range left {
			_ = unix.Kill(pid, unix.SIGKILL)
		}
		for _, pid := range left {
			proc.AwaitEnd(pid, time.Until(deadline))
		}
	}
}

// leave lets what an attempt has left behind go on, which is nobody's from now on.
func (f *family) leave(a *attempt) {
	left, others := f.living(a), withOffspring(f.strays())
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.left
	f.left = map[int]bool{}
	for _, pid := range others {
		if s, ok := proc.StatOf(pid); ok && before[s.Session] {
			f.left[s.Session] = true
		}
	}
	for _, pid := range left {
		if s, ok := proc.StatOf(pid); ok {
			f.left[s.Session] = true
		}
	}
}
