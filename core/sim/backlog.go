package sim

import (
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

const (
	// attemptOverhead is how long hb may take on a local network from the end of one attempt to the
	// start of the next, and attemptTrips how many round trips are added on long links.
	attemptOverhead = 500 * time.Millisecond
	attemptTrips    = 10
	// lossOverhead is added on links that lose packets, and turnOverhead for a step of a rolling run,
	// which may have to drain and reboot its member.
	lossOverhead = time.Second
	turnOverhead = 30 * time.Second
)

// awaitIdle runs the world until it is idle, and reports whether it became idle. It gives up once
// the open work could have run one attempt after the other, with limit to spare. It also gives up if
// the number of open tasks does not fall for limit.
//
// A fixed deadline would be too short for a backlog. After a clock has jumped ahead, --catch-up all
// can queue thousands of runs that all need the same member or the same key.
func (w *World) awaitIdle(limit time.Duration) bool {
	deadline := w.now + limit
	counted := map[string]bool{}
	awaitedExec := false
	for fewest := math.MaxInt; ; {
		open := 0
		if w.referee.ledger != nil {
			open = w.referee.ledger.Open()
			deadline += w.uncountedWork(counted)
		}
		waits := w.rollingWaits()
		if !awaitedExec && w.onlyExecRemains() {
			// The other work has kept its deadline, so it gains nothing from this long wait.
			awaitedExec = true
			waits += core.ExecOpenFor
			deadline += limit
			fewest = math.MaxInt
		}
		deadline += waits
		if open >= fewest || w.now >= deadline {
			return false
		}
		fewest = open
		if w.advance(w.idle, min(limit+waits, deadline-w.now)) {
			return w.Err() == nil
		}
	}
}

// onlyExecRemains reports whether a command of hb exec is open on a member that is down, and every
// other open task of the clients waits for such a command. A member that was reinstalled never
// returns, so its command stays open for core.ExecOpenFor.
func (w *World) onlyExecRemains() bool {
	state := w.referee.ledger
	if state == nil {
		return false
	}
	blocked := map[core.TaskID]bool{}
	for _, t := range state.OpenGrants() {
		m := state.Directory().Find(core.NodeID(ledger.OpenAttempt(t).Node))
		if t.Spec.Exec && m.GetState() == directory.Down {
			blocked[core.TaskID(t.Id)] = true
			blocked[core.TaskID(t.Parent)] = true
		}
	}
	if len(blocked) == 0 {
		return false
	}
	isBlocked := func(id []byte) bool { return blocked[core.TaskID(id)] }
	for _, t := range state.OpenTasks() { // each comes after those that it waits for
		if t.Held && slices.ContainsFunc(slices.Concat(t.Spec.After, t.Spec.AfterEnded), isBlocked) {
			blocked[core.TaskID(t.Id)] = true
		}
		if holder, held := state.Holder(t.Spec.Exclusive); held && isBlocked(holder.Id) {
			blocked[core.TaskID(t.Id)] = true
		}
		if !isBlocked(t.Id) && slices.Contains(w.crowd.tasks, core.TaskID(t.Id)) {
			return false
		}
	}
	return true
}

// uncountedWork returns how long the open tasks may take that are not in counted, and adds them.
func (w *World) uncountedWork(counted map[string]bool) (sum time.Duration) {
	overhead := attemptOverhead + attemptTrips*w.network.longestTrip()
	if w.network.lossy() {
		overhead += lossOverhead
	}
	for _, t := range w.referee.ledger.OpenTasks() {
		if counted[string(t.Id)] {
			continue
		}
		counted[string(t.Id)] = true
		elements := max(1, t.Elements, t.Spec.Array) - t.Done
		sum += time.Duration(elements) * longestElement(t, overhead)
	}
	return sum
}

// longestElement returns how long a task without elements, or one element, may take with its retries.
func longestElement(t *wire.Task, overhead time.Duration) time.Duration {
	p, _ := parseWork(t.Spec) // any other program ends at once
	attempt := p.runs + p.runs/10 + overhead
	if t.Spec.Turns != nil {
		attempt += turnOverhead
	}
	retry := attempt + max(dispatch.RetryMost, time.Duration(t.Spec.RetryDelayNanos))
	longest := attempt + time.Duration(min(t.Spec.Retries, ledger.KeepAttempts))*retry
	if t.NotBeforeNanos != 0 {
		longest += time.Duration(ledger.DelayLength(t))
	}
	return longest
}
