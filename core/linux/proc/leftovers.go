package proc

import (
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// leftovers is how far a watchdog has come with the group of a command that has exited by itself.
type leftovers struct {
	stage      stage
	terminated []int // the processes that have had SIGTERM
}

type stage int

const (
	leaving       stage = iota // all may end by themselves
	endingOthers               // those that are no filters have had SIGTERM
	draining                   // the filters read their input to its end
	endingFilters              // they have had SIGTERM, too
)

// doomed returns the processes that must end with a command that has exited by itself.
func (w *watchdog) doomed() []int {
	if w.isService() {
		return w.Tree.Pids()
	}
	return w.members()
}

// clearGroup ends the doomed processes, unless daemons take the command's place, and reports whether
// they are gone. Each stage lasts until clearBy, or until the processes that it waits for
// have ended.
func (w *watchdog) clearGroup() bool {
	l := &w.leftovers
	due := !time.Now().Before(w.clearBy)
	if l.stage == leaving && !due {
		return false
	}
	left := w.doomed()
	if len(left) == 0 {
		return true
	}
	switch l.stage {
	case leaving:
		if time.Since(w.clearBy) < StartTime && AnyStarting(left) {
			return false
		}
		w.followDaemons()
		if !w.hasEnded() {
			return false
		}
		_, others := SplitFilters(left, Descriptor(os.Getpid(), 0))
		w.terminateLeft(others, endingOthers)
	case endingOthers:
		filters, others := SplitFilters(left, Descriptor(os.Getpid(), 0))
		if len(others) > 0 && !due {
			return false
		}
		if len(filters) == 0 {
			w.killGroup()
			return true
		}
		killAll(others) // they may keep a filter's input open
		l.stage, w.clearBy = draining, time.Now().Add(FilterTime)
	case draining:
		if due {
			w.terminateLeft(left, endingFilters)
		}
	case endingFilters:
		if due {
			w.killGroup()
			return true
		}
	}
	return false
}

// terminateLeft begins a stage with SIGTERM for some processes, and reports their total to the owner.
func (w *watchdog) terminateLeft(pids []int, next stage) {
	l := &w.leftovers
	l.stage, w.clearBy = next, time.Now().Add(graceTime)
	pids = slices.DeleteFunc(pids, func(pid int) bool { return slices.Contains(l.terminated, pid) })
	if len(pids) == 0 {
		return
	}
	l.terminated = append(l.terminated, pids...)
	w.owner.tell(opCleared, int64(len(l.terminated)))
	Terminate(pids)
}

// killGroup kills what is left in the command's group.
func (w *watchdog) killGroup() {
	for range 10 { // they may fork meanwhile
		left := w.members()
		if len(left) == 0 {
			return
		}
		killAll(left)
	}
}

func killAll(pids []int) {
	for _, pid := range pids {
		send(pid, unix.SIGKILL)
	}
	awaitAll(pids, time.Second)
}
