package runnerd

import (
	"slices"
	"sync"

	"hb/core/linux/proc"
)

// targets records which processes are to be ended with an attempt, from its first signal on.
//
// The attempt's cgroup cannot tell that. PAM moves su into the cgroup of a login session, so its
// children are linked to the attempt only by their parents, which the first signal may kill. And the
// cgroup of hb exec also holds the daemons that the command has started.
type targets struct {
	mu      sync.Mutex
	ending  lineage // nil before the first signal
	daemons lineage
}

// A lineage recognizes processes, and the other members of their sessions, after their parents have
// died. It maps the ID of each process and session to the start time of the process with that ID, which
// tells a reused ID from the original.
type lineage map[int]uint64

// add adds processes and their sessions.
func (l lineage) add(pids []int) {
	for _, pid := range pids {
		if s, ok := proc.StatOf(pid); ok {
			l[s.Session] = startTicks(s.Session)
			l[pid] = s.Start
		}
	}
}

// has reports whether a process, or its session, has been added.
func (l lineage) has(pid int) bool {
	s, ok := proc.StatOf(pid)
	return ok && (l.hasID(pid) || l.hasID(s.Session))
}

func (l lineage) hasID(id int) bool {
	start, known := l[id]
	if !known {
		return false
	}
	current := startTicks(id)
	return current == start || current == 0 // a session outlives its leader
}

// add adds processes that have been born since the first signal.
func (t *targets) add(pids []int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ending.add(pids)
}

// chooseTargets must be called before each signal to an attempt. Only the first call has an effect.
func (f *family) chooseTargets(a *attempt) {
	t := &a.targets
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ending != nil {
		return
	}
	t.ending = lineage{}
	t.daemons = lineage{}
	// These are listed first, so that a child which is born meanwhile is not taken for a daemon.
	all := append(f.contained(a), f.movedOrphans(a)...)
	t.ending.add(withOffspring([]int{a.pid}))
	if !a.exec.Detached {
		t.ending.add(withOffspring(all))
		return
	}
	t.daemons.add(slices.DeleteFunc(all, t.ending.has))
	f.mu.Lock()
	defer f.mu.Unlock()
	for id := range t.daemons { // in any order
		f.left[id] = true
	}
}

// movedOrphans returns the orphans that are the attempt's by lineage or environment, in whichever cgroup
// they are. The caller holds a.targets.mu.
func (f *family) movedOrphans(a *attempt) []int {
	return slices.DeleteFunc(f.strays(), func(pid int) bool {
		return !a.targets.ending.has(pid) && fenceOf(pid, f.node()) != a.fence.String()
	})
}

// of returns the processes of an attempt besides its leader. After the first signal, they include those in
// other cgroups, and exclude the daemons of hb exec.
func (f *family) of(a *attempt) []int {
	pids := f.contained(a)
	t := &a.targets
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ending == nil {
		return pids
	}
	pids = withOffspring(slices.Concat([]int{a.pid}, pids, f.movedOrphans(a)))[1:]
	// A process whose parent has died during the walk is an orphan by now.
	pids = withOffspring(append(pids, f.movedOrphans(a)...))
	if len(t.daemons) > 0 {
		daemons := slices.DeleteFunc(slices.Clone(pids), func(pid int) bool { return !t.daemons.has(pid) })
		t.daemons.add(withOffspring(daemons))
		pids = slices.DeleteFunc(pids, t.daemons.has)
	}
	t.ending.add(pids)
	return pids
}

// sparesDaemons reports whether some processes of the attempt go on although it was signalled.
func (a *attempt) sparesDaemons() bool {
	a.targets.mu.Lock()
	defer a.targets.mu.Unlock()
	return len(a.targets.daemons) > 0
}

// killCgroup kills all processes in the attempt's cgroup at once, unless daemons are among them.
func (a *attempt) killCgroup() {
	if !a.sparesDaemons() {
		a.cgroup.Kill()
	}
}
