package proc

import (
	"maps"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// daemons tracks the processes that have replaced the command of a watchdog. A daemon is a child of
// the watchdog that has left the process group of the command, or has a descendant that has left it.
// If a command with Command.Service leaves no daemon, its background jobs count instead, as after
// "nohup server &", except those that read its output. Other commands may be short jobs with helpers
// in the background, so their background jobs do not count.
type daemons struct {
	pids    []int          // those that have not ended
	tethers map[int]tether // by their target, also of those that have ended
	// successors says that the command or a daemon has just exited in a way that lets new daemons
	// take its place.
	successors bool
}

// isService reports whether no process may outlive the command and its daemons.
func (w *watchdog) isService() bool { return w.DaemonsUntil != 0 }

// hasEnded reports whether the command and its daemons have all exited.
func (w *watchdog) hasEnded() bool { return w.exited && len(w.daemons.pids) == 0 }

// mainPids returns the process ID of the command, or those of its daemons once it has exited.
func (w *watchdog) mainPids() []int {
	if !w.exited {
		return []int{w.pid}
	}
	return w.daemons.pids
}

// mainExited records the exit of the command or of a daemon.
func (w *watchdog) mainExited(pid int, status syscall.WaitStatus) {
	d := &w.daemons
	w.exited = true
	w.status = status
	d.pids = slices.DeleteFunc(d.pids, func(daemon int) bool { return daemon == pid })
	succeeded := status.Exited() && status.ExitStatus() == 0
	d.successors = d.successors || succeeded && now() < w.DaemonsUntil
}

// followDaemons adopts the running daemons as the service, unless the service has been told to stop.
func (w *watchdog) followDaemons() {
	d := &w.daemons
	if !d.successors || w.interrupted {
		return
	}
	found := w.findDaemons()
	if len(found) == 0 {
		return
	}
	isFirst := d.tethers == nil
	if isFirst {
		d.tethers = map[int]tether{}
	}
	for pid, target := range found {
		if !slices.Contains(d.pids, pid) {
			d.pids = append(d.pids, pid)
		}
		d.tie(target)
	}
	d.successors = false
	w.clearBy = time.Time{}
	if isFirst {
		w.owner.tell(opDaemonized, 0)
	}
}

// findDaemons maps the process ID of each daemon to the argument for tether.tie: a process ID, or a
// negated process group ID.
func (w *watchdog) findDaemons() map[int]int {
	pids := w.Tree.Pids()
	stats := map[int]Stat{}
	for _, pid := range pids {
		if s, ok := StatOf(pid); ok {
			stats[pid] = s
		}
	}
	found := map[int]int{}
	for _, pid := range slices.Sorted(maps.Keys(stats)) {
		child := childAbove(pid, stats)
		if child == 0 || stats[pid].Group == w.group {
			continue
		}
		if child == pid || found[child] == 0 {
			found[child] = -stats[pid].Group
		}
	}
	hasHadDaemons := w.daemons.tethers != nil
	if len(found) > 0 || !w.Service || hasHadDaemons {
		return found
	}
	_, others := SplitFilters(pids, Descriptor(os.Getpid(), 0))
	for _, pid := range others {
		if child := childAbove(pid, stats); child != 0 {
			found[child] = child // on a terminal, its group is also that of the owner's job
		}
	}
	return found
}

// childAbove returns the child of this process that is pid or an ancestor of it, or 0.
func childAbove(pid int, stats map[int]Stat) int {
	for range len(stats) {
		if stats[pid].Parent == os.Getpid() {
			return pid
		}
		pid = stats[pid].Parent
	}
	return 0
}

// tie arranges for the kernel to kill target, as in tether.tie, if the watchdog is killed.
func (d *daemons) tie(target int) {
	if _, tied := d.tethers[target]; tied {
		return
	}
	// Without a tether, the owner still ends the tree of a watchdog that is killed.
	t, err := newTether()
	if err == nil {
		_ = t.tie(target)
	}
	d.tethers[target] = t
}

// hasGroup reports whether a process group is that of a daemon.
func (d *daemons) hasGroup(group int) bool {
	_, has := d.tethers[-group]
	return has
}

// stopSignal returns the signal that the daemons get for one that was sent to the command. A shell
// makes its background jobs ignore SIGINT and SIGQUIT, so such daemons get SIGTERM instead.
func (d *daemons) stopSignal(sig syscall.Signal) syscall.Signal {
	ignores := func(pid int) bool { return slices.Contains(ignoredSignals(pid), sig) }
	if (sig == unix.SIGINT || sig == unix.SIGQUIT) && slices.ContainsFunc(d.pids, ignores) {
		return unix.SIGTERM
	}
	return sig
}
