package runnerd

import (
	"time"

	"hb/core"
	"hb/core/linux/proc"
	"hb/core/tasks/runnerlink"
)

// guardAfter is how long after the end of a lease the watchdog acts, so that a runner
// which works acts first. It is well within core.LeaseGrace.
const guardAfter = 250 * time.Millisecond

// startGuard sets a watchdog over an attempt that has a lease. It ends the attempt's
// processes if the runner is killed, or is stopped when the lease ends.
func (a *attempt) startGuard() *core.Fault {
	if a.exec.Until == 0 {
		return nil
	}
	tree := proc.Tree{Cgroup: a.cgroup.Path(), Env: []string{runnerlink.FenceVariable(a.fence), runnerlink.NodeVariable(a.family.node())}}
	guard, err := proc.Guard(tree, core.Instant(a.exec.Until).Add(guardAfter))
	if err != nil {
		return startFault("%v", err)
	}
	a.family.setGuard(guard.Pid(), true)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.guard = guard; a.renewed != 0 {
		guard.SetDeadline(a.renewed.Add(guardAfter))
	}
	return nil
}

// renew tells the watchdog that the lease is longer now.
func (a *attempt) renew(until core.Instant) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.renewed = max(a.renewed, until, core.Instant(a.exec.Until)); a.guard != nil {
		a.guard.SetDeadline(a.renewed.Add(guardAfter))
	}
}

// dismissGuard ends the watchdog, and reports whether that has killed the attempt.
func (a *attempt) dismissGuard() (expired bool) {
	a.mu.Lock()
	guard := a.guard
	a.guard = nil
	a.mu.Unlock()
	if guard == nil {
		return false
	}
	defer a.family.setGuard(guard.Pid(), false)
	return guard.Dismiss()
}

// setGuard notes whether a child of this process is a watchdog, and so no stray.
func (f *family) setGuard(pid int, is bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.guards[pid] = true; !is {
		delete(f.guards, pid)
	}
}
