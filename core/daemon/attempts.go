package daemon

import (
	"maps"
	"slices"
	"sync"
	"time"

	"hb/core"
)

// attempts are this node's, as far as the runner process knows them. The loop notes each
// as it comes and goes; others look once a second, or less often.
type attempts struct {
	mu    sync.Mutex
	known bool               // whether all that an earlier run of the node has left are among them
	pids  map[core.Fence]int // process IDs; 0: not yet one
	spent time.Duration      // processor time of those that have ended
}

// begin forgets those that have been processes, and takes over what is left of them.
func (a *attempts) begin(left []core.Fence) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Those whose files are here already, and that wait for a slot, stay.
	maps.DeleteFunc(a.pids, func(_ core.Fence, pid int) bool { return pid != 0 })
	for _, f := range left {
		a.pids[f] = 0
	}
	a.known = true
}

// note takes one in, or its process ID.
func (a *attempts) note(f core.Fence, pid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pids[f] = pid
}

// leader returns the process ID of an attempt, 0 if it has none yet, and whether it is here.
func (a *attempts) leader(f core.Fence) (pid int, here bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	pid, here = a.pids[f]
	return pid, here
}

// drop forgets one of which nothing runs, and that has used so much processor time.
func (a *attempts) drop(f core.Fence, spent time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.pids, f)
	a.spent += spent
}

// processes are the leaders of those that run, and what the others have spent.
func (a *attempts) processes() (pids []int, spent time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, pid := range a.pids { // each on its own
		if pid != 0 {
			pids = append(pids, pid)
		}
	}
	return pids, a.spent
}

// fences are those of all; false when not all of them are known yet.
func (a *attempts) fences() ([]core.Fence, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.pids)), a.known
}
