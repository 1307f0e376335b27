package runnerd

import (
	"cmp"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/linux/proc"
	"hb/core/tasks/supervise"
)

// An ending describes how the processes of an attempt have ended.
type ending struct {
	byItself bool // the leader exited before hb sent a signal
	kept     bool // others run on: because of keep_children, or as daemons of hb exec
	empty    bool // none is left
	killed   int  // how many outlived the leader, and were ended
}

// wait reads the attempt's output until its processes have ended. It does not reap the leader.
func (a *attempt) wait(p *process, stdout, stderr *outlet) ending {
	if p.endsWithin(watchAfter) && stdout.empty() && stderr.empty() {
		return a.endOthers(time.Now())
	}
	a.raiseOOMScores()
	stopPumps := startPumps(stdout, stderr)
	defer a.sampleMemory()()
	p.awaitOr(a.unkillable)
	exited := time.Now()
	a.spool.Release()
	defer stopPumps(exited.Add(leaveTime))
	return a.endOthers(exited)
}

// endOthers ends the processes that have outlived the leader, unless they may stay.
func (a *attempt) endOthers(exited time.Time) (end ending) {
	a.markFinished()
	if end.byItself = a.signaled() == 0; end.byItself && a.exec.KeepChildren {
		a.raiseOOMScores()
		a.family.leave(a)
		end.kept = true
		return end
	}
	left := a.family.living(a)
	for len(left) > 0 && mayLeave(left, exited) && a.signaled() != syscall.SIGKILL {
		proc.AwaitEnd(left[0], pollOthers)
		left = a.family.living(a)
	}
	switch sig := a.signaled(); {
	case len(left) == 0:
	case sig == 0 || sig != syscall.SIGKILL && a.exec.Signal != 0: // they have had no signal yet
		left, end.killed = a.terminateOthers(left)
	default:
		left = a.awaitOthers(nil, time.Now())
	}
	end.empty = a.family.kill(a, left)
	end.kept = a.sparesDaemons()
	return end
}

// mayLeave reports whether the processes that a command has left still have time to end by themselves.
func mayLeave(left []int, exited time.Time) bool {
	waited := time.Since(exited)
	return waited < leaveTime || waited < proc.StartTime && proc.AnyStarting(left)
}

// terminateOthers sends SIGTERM to the processes that the command has left, and gives them the
// attempt's grace period. Filters first get time to read their input to its end. It returns the
// processes that still run then, and how many were signalled.
func (a *attempt) terminateOthers(pids []int) (left []int, signaled int) {
	grace := cmp.Or(time.Duration(a.exec.GraceNanos), supervise.KillAfter)
	filters, others := proc.SplitFilters(pids, a.stdin)
	proc.Terminate(others)
	if len(filters) == 0 {
		return a.awaitOthers(nil, time.Now().Add(grace)), len(others)
	}
	if len(others) > 0 {
		for _, pid := range a.awaitOthers(others, time.Now().Add(grace)) { // they may keep a filter's input open
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	}
	late := a.awaitOthers(nil, time.Now().Add(proc.FilterTime))
	if len(late) == 0 && a.signaled() == syscall.SIGKILL { // it has ended the filters since the last look
		return nil, len(others) + len(filters)
	}
	proc.Terminate(late)
	return a.awaitOthers(nil, time.Now().Add(grace)), len(others) + len(late)
}

// pollOthers is how often the processes besides the leader are listed while they are awaited.
const pollOthers = 50 * time.Millisecond

// awaitOthers waits for the processes besides the leader, or only for those in a list that is not
// nil. It returns those that still run at the deadline. Once the attempt's grace has begun, the
// supervisor's SIGKILL takes the place of the deadline.
func (a *attempt) awaitOthers(only []int, deadline time.Time) []int {
	for {
		left := a.family.living(a)
		if only != nil {
			left = slices.DeleteFunc(left, func(pid int) bool { return !slices.Contains(only, pid) })
		}
		if sig := a.signaled(); len(left) == 0 || sig == syscall.SIGKILL || sig == 0 && !time.Now().Before(deadline) {
			return left
		}
		proc.AwaitEnd(left[0], pollOthers)
	}
}
