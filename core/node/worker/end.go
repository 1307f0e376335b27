package worker

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

const (
	// goodbyeTimeout is how long a worker that stops waits for the log to say so.
	goodbyeTimeout = 3 * time.Second
	// fetchGap is how long after the last lifecycle.ResultsRead a fetch counts as running.
	fetchGap = 1500 * time.Millisecond
	// stopTimeout is how long it waits for its tasks and its disk.
	stopTimeout = runner.StopAfter + 5*time.Second
)

// ending is the state of a worker that stops or leaves.
type ending struct {
	goodbye   string       // ledger.Shutdown, Restart or Left; empty while the worker goes on
	since     core.Instant // when it began to stop, or 0
	leaving   []uint64     // the clients of hb leave
	promised  bool         // a task was told that the worker leaves once it has ended
	confirmed bool         // their leave needs no lifecycle.ConfirmLeave any more
	left      bool         // the log says so
	expelled  *core.Fault  // stops the worker once its tasks have ended
	fault     *core.Fault  // stops it in this step
	saved     bool         // the identity says that this start has ended in order
	stopped   bool

	fetchedUntil core.Instant // an orderly stop waits until then, for somebody who fetches files
	departing    core.Instant // since when an ephemeral worker is about to leave, or 0
}

// begun reports whether the worker takes no more tasks.
func (e *ending) begun() bool { return e.goodbye != "" || len(e.leaving) > 0 || e.promised }

// shutDown begins an orderly stop. With restart, the tasks go on.
func (w *Worker) shutDown(restart bool) {
	if w.end.since != 0 {
		return
	}
	w.end.since = w.now
	w.helloSoon()
	if restart {
		w.end.goodbye = ledger.Restart
		w.work.StepRunner(runner.Parting{})
	} else {
		w.end.goodbye = ledger.Shutdown
		w.work.StepRunner(runner.Stopping{})
	}
}

// expel ends the tasks, and then the worker with f.
func (w *Worker) expel(f *core.Fault) {
	w.end.expelled = f
	w.shutDown(false)
}

// leave asks the leader to remove the worker, once its tasks have ended and their results
// are no longer being read. Without an answer in time, the worker stays.
func (w *Worker) leave(client uint64, q lifecycle.Leave) {
	if refusal := q.CheckCaller(w.work.runner.SpecOf(q.Caller)); refusal != nil {
		w.clients.Reply(client, refusal)
		return
	}
	w.end.confirmed = !q.Confirm
	announced := !q.Confirm
	w.end.leaving = append(w.end.leaving, client)
	w.helloSoon()
	deadline := w.now.Add(askTimeout)
	w.wait(client, func() {
		tasksEnded := w.work.HoldsOnly(q.Caller) || w.now >= w.work.NeededUntil()
		if tasksEnded && !announced {
			announced = true
			w.clients.Stream(client, lifecycle.TasksEnded{})
		}
		if !w.end.confirmed {
			deadline = w.now.Add(askTimeout)
		} else if w.work.HoldsOnly(q.Caller) && w.connected() {
			w.end.promised = true
			w.clients.Reply(client, nil)
		} else if w.now < w.work.NeededUntil() {
			deadline = w.now.Add(askTimeout)
		} else if w.end.goodbye == "" {
			w.end.goodbye = directory.Left
			w.helloSoon()
		} else if w.now >= deadline && !w.end.left {
			w.clients.Reply(client, w.noLeader())
		}
	})
}

func (w *Worker) hasLeft() {
	w.end.left = true
	w.shutDown(false)
}

// advanceEnd stops the worker when nothing is left to wait for.
func (w *Worker) advanceEnd() {
	e := &w.end
	if e.leaving = slices.DeleteFunc(e.leaving, func(id uint64) bool { return !w.clients.IsOpen(id) }); e.goodbye == directory.Left && len(e.leaving) == 0 && e.departing == 0 && !e.promised {
		e.goodbye = ""
	}
	if e.promised && e.goodbye != directory.Left && (e.since != 0 || w.now >= w.work.NeededUntil()) {
		e.goodbye = directory.Left
		w.helloSoon()
	}
	if e.fault == nil && !w.mayStop() {
		return
	}
	e.stopped = true
	if w.opts.Ephemeral { // it will not report these again, so their results must stay on its disk
		for _, fence := range w.work.runner.Unconfirmed() {
			w.put(node.AbortResults{Fence: fence})
		}
	}
	if e.left && e.fault == nil {
		w.put(node.SetAside{})
		for _, client := range e.leaving {
			w.clients.Reply(client, nil)
		}
		e.expelled = nil
	}
	w.put(node.Stop{Fault: cmp.Or(e.fault, e.expelled)})
}

// mayStop reports whether an orderly stop is complete. Its last step is to note that on the disk.
func (w *Worker) mayStop() bool {
	e := &w.end
	if e.since == 0 || w.now.Sub(e.since) >= stopTimeout {
		return e.since != 0
	}
	told := e.left || e.expelled != nil || w.connected() && !w.link.status.Up || w.now.Sub(e.since) >= goodbyeTimeout || w.leaderless() >= lostAfter
	if !told || e.goodbye != ledger.Restart && w.work.Busy() || w.work.synced < w.work.written {
		return false
	}
	if e.expelled == nil && w.now < e.fetchedUntil {
		return false
	}
	if !w.hasDeparted() {
		return false
	}
	if !e.saved && w.joined() {
		e.saved = true
		w.save(func(id *wire.Identity) { id.Worker.Stopped = uint32(w.instance) })
	}
	return w.unsaved == 0
}
