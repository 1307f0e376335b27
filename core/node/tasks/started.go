package tasks

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/requests"
)

// startRecheck is how soon elements are checked after entries that have left their task's counts as
// they were. One element may have started while another returned to the queue.
const startRecheck = time.Second

// ListStarted asks which of some elements of a task no longer wait in the queue, as this node has
// applied them. Its answer is a [StartedView], once there are some.
type ListStarted struct {
	request
	Task     core.TaskID
	Elements []uint32
}

// A StartedView holds the numbers of elements that are assigned or have ended, or that this node does not have.
type StartedView []uint32

// A startWaiter waits for elements to leave the queue.
type startWaiter struct {
	requests.Pending
	part *Part
	q    ListStarted

	// As of the last check:
	applied uint64
	left    int // how many elements were assigned or had ended
	recheck core.Instant
}

// Serve looks at the elements if one may have started.
func (w *startWaiter) Serve() core.Instant {
	state := w.part.view.Ledger()
	now := w.part.view.Now()
	if w.recheck != 0 && w.applied == state.Applied() {
		return core.Never
	}
	ended, _, _ := state.Ended(w.q.Task)
	left := ended + state.Running(w.q.Task)
	if left == w.left && now < w.recheck {
		return w.recheck
	}
	w.applied = state.Applied()
	w.left = left
	w.recheck = now.Add(startRecheck)
	var started StartedView
	for _, n := range w.q.Elements {
		if ledger.OpenTask(state, ledger.ElementID(w.q.Task, n)).GetStatus() != ledger.Queued {
			started = append(started, n)
		}
	}
	if len(started) > 0 {
		w.part.clients.Reply(w.ID, started)
	}
	return core.Never
}
