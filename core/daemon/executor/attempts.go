package executor

import (
	"maps"
	"slices"
	"sync"
	"time"

	"hb/core"
)

// attempts tracks this node's live attempts. The loop updates it, and other goroutines read it.
type attempts struct {
	mu    sync.Mutex
	known bool               // it includes those of the node's previous run
	pids  map[core.Fence]int // process IDs; 0: not yet one
	spent time.Duration      // processor time of those that have ended
}

// reset replaces the started attempts by the adopted ones.
func (a *attempts) reset(left []core.Fence) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Those whose files are here already, and that wait for a slot, stay.
	maps.DeleteFunc(a.pids, func(_ core.Fence, pid int) bool { return pid != 0 })
	for _, f := range left {
		a.pids[f] = 0
	}
	a.known = true
}

// set records an attempt and its process ID, or 0.
func (a *attempts) set(f core.Fence, pid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pids[f] = pid
}

// AttemptPID returns the process ID of an attempt, 0 if it has none yet, and whether it is here.
func (e *Executor) AttemptPID(f core.Fence) (pid int, here bool) {
	e.live.mu.Lock()
	defer e.live.mu.Unlock()
	pid, here = e.live.pids[f]
	return pid, here
}

// drop forgets an attempt, and counts its processor time.
func (a *attempts) drop(f core.Fence, spent time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.pids, f)
	a.spent += spent
}

// Processes returns the IDs of the running attempts' processes, and the processor time of the
// ended ones.
func (e *Executor) Processes() (pids []int, spent time.Duration) {
	e.live.mu.Lock()
	defer e.live.mu.Unlock()
	for _, pid := range e.live.pids { // in any order
		if pid != 0 {
			pids = append(pids, pid)
		}
	}
	return pids, e.live.spent
}

// LiveFences returns the fences of the attempts, and whether that list is complete.
func (e *Executor) LiveFences() ([]core.Fence, bool) {
	e.live.mu.Lock()
	defer e.live.mu.Unlock()
	return slices.Collect(maps.Keys(e.live.pids)), e.live.known
}
