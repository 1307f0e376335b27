package worker

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
)

// This file has the ways in which a worker ends by itself.

const (
	// firstContact is how long a worker that has never been ready is not idle.
	firstContact = 30 * time.Second
	// withdrawTime is how long an idle worker offers no slots before it stops. A task that was
	// already on its way arrives meanwhile, and keeps the worker.
	withdrawTime = time.Second
	// recountInterval is how often an idle worker asks whether results are still only here.
	recountInterval = 5 * time.Second
	// giveUpAfter is how long an ephemeral worker goes on without a leader, and giveUpBusyAfter
	// how long while it runs tasks.
	giveUpAfter     = 10 * time.Minute
	giveUpBusyAfter = time.Hour
	// downAfterMargin is how much longer than its token's --down-after it goes on in any case. The
	// cluster's wait begins later than the worker's if the leader has changed.
	downAfterMargin = time.Minute
)

// idleness is the state of Options.IdleExit.
type idleness struct {
	wasReady bool
	since    core.Instant // when the worker last had work
	counting core.Instant // when it asked for a count of results, or 0 if it has had work since
	kept     bool         // the last count has found results that are only here
	// withdrawn is since when the worker offers no slots, or 0.
	withdrawn core.Instant
}

// advanceIdle stops a worker that has had no work for Options.IdleExit.
func (w *Worker) advanceIdle() {
	s := &w.idle
	if w.opts.IdleExit == 0 || w.end.begun() {
		return
	}
	if !s.wasReady && (w.ready() || w.now.Sub(w.started) >= firstContact) {
		s.wasReady, s.since = true, w.now
	}
	if w.work.runner.Unsettled() {
		s.since = w.now
	}
	switch {
	case !s.wasReady || w.now.Sub(s.since) < w.opts.IdleExit || w.now < w.work.NeededUntil():
		s.counting, s.withdrawn = 0, 0
	case s.withdrawn == 0 && (s.counting == 0 || w.now.Sub(s.counting) >= recountInterval):
		s.counting = w.now
		w.put(node.CountResults{})
	case s.withdrawn != 0 && (w.link.heard.Sub(s.withdrawn) >= withdrawTime || !w.connected()):
		w.logf(false, "this worker has been idle for %s, and stops", core.FormatDuration(w.opts.IdleExit))
		w.shutDown(false)
	}
}

// resultsCounted takes the answer to CountResults.
func (w *Worker) resultsCounted(onlyHere int) {
	s := &w.idle
	if s.counting == 0 || s.withdrawn != 0 {
		return
	}
	if onlyHere > 0 && !s.kept {
		w.logf(true, "this worker has no tasks, but stays: results that the members lack are only here; hb status on a member names the tasks")
	}
	s.kept = onlyHere > 0
	if !s.kept {
		s.withdrawn = w.now
		w.helloSoon()
	}
}

// advanceOrphan stops an ephemeral worker whose cluster seems to be gone.
func (w *Worker) advanceOrphan() {
	if !w.opts.Ephemeral || w.end.since != 0 || w.leaderless() < giveUpAfter {
		return
	}
	downAfter := time.Duration(w.link.roster.GetDownAfterNanos())
	if w.leaderless() < downAfter+downAfterMargin {
		return
	}
	if w.work.runner.Running() == 0 || w.leaderless() >= giveUpBusyAfter {
		why := w.noLeader()
		w.expel(core.Faultf(core.CodeNoNode, "this worker gives up after %s: %s", core.FormatDuration(w.leaderless().Round(time.Minute)), why.Message).
			WithHint("%s", why.Hint))
	}
}

// hasDeparted reports whether a worker whose tasks have ended is done with its cluster. An
// ephemeral one first asks to be removed, once the leader has its last results.
func (w *Worker) hasDeparted() bool {
	e := &w.end
	if !w.opts.Ephemeral || e.left || e.expelled != nil {
		return true
	}
	if e.departing == 0 {
		e.departing = w.now
	}
	waited := w.now.Sub(e.departing)
	if e.goodbye != directory.Left && (!w.work.runner.Unsettled() || waited >= goodbyeTimeout) {
		e.goodbye = directory.Left
		w.helloSoon()
	}
	if w.leaderless() < lostAfter && waited < 2*goodbyeTimeout {
		return false
	}
	w.logChange(true, "no leader has confirmed that this worker leaves")
	return true
}
