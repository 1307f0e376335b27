package runnerd

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/linux/proc"
)

// An ending describes how the processes of an attempt have ended.
type ending struct {
	byItself bool // the leader exited before hb sent a signal
	kept     bool // the others run on, because of keep_children
	empty    bool // none is left
	killed   int  // how many outlived the leader, and were killed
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
	a.spool.release()
	defer stopPumps(exited.Add(leaveTime))
	return a.endOthers(exited)
}

// endOthers ends the processes that have outlived the leader, unless they may stay.
func (a *attempt) endOthers(exited time.Time) (end ending) {
	if end.byItself = a.signaled() == 0; end.byItself && a.exec.KeepChildren {
		a.raiseOOMScores()
		a.family.leave(a)
		end.kept = true
		return end
	}
	left := a.awaitOthers(exited.Add(leaveTime))
	if len(left) > 0 && a.signaled() == 0 {
		if filters, others := proc.SplitFilters(left, a.stdin); len(filters) > 0 {
			for _, pid := range others { // they may keep a filter's input open
				_ = unix.Kill(pid, unix.SIGKILL)
			}
			end.killed, left = len(others), a.awaitOthers(exited.Add(proc.FilterTime))
		}
	}
	end.killed += len(left)
	end.empty = a.family.kill(a, left)
	return end
}

// awaitOthers waits for the processes besides the leader, and returns those that still run at the
// deadline. After SIGTERM the supervisor's SIGKILL takes the place of the deadline.
func (a *attempt) awaitOthers(deadline time.Time) []int {
	const poll = 50 * time.Millisecond
	for {
		left := a.family.living(a)
		if sig := a.signaled(); len(left) == 0 || sig == syscall.SIGKILL || sig == 0 && !time.Now().Before(deadline) {
			return left
		}
		proc.AwaitEnd(left[0], poll)
	}
}
