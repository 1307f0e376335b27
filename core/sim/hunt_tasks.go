package sim

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// This file has the tasks of a hunt that do not simply succeed: those that run until they are ended,
// those that fail, and batches.

// How long a process may ignore SIGTERM after a cancellation, and after the stop of its node.
const (
	killGrace = 5 * time.Second
	stopGrace = 30 * time.Second
)

// named returns a test for the name of a task.
func named(name string) func(*wire.Spec) bool {
	return func(s *wire.Spec) bool { return s.Name == name }
}

// submitEndless runs a task that only a time limit or a cancellation ends.
func (c *huntClients) submitEndless(host int) {
	if c.hasOpen(named("endless"), len(c.w.hosts)) {
		c.cancelEndless(host)
		return
	}
	spec := &wire.Spec{Name: "endless", Argv: []string{Work, forever.String(), oneOf(c.luck, []string{"", "", "deaf"})}}
	spec.TimeLimitNanos = int64(oneOf(c.luck, []time.Duration{0, 0, 8 * time.Second}))
	c.addOptions(spec)
	c.submitSpec(host, c.w.mintTask(), spec, func(*Call) {})
}

// cancelEndless cancels one of the endless tasks, if there is one.
func (c *huntClients) cancelEndless(host int) {
	var ids []core.TaskID
	for _, t := range c.w.referee.ledger.OpenTasks() {
		if t.Spec.Name == "endless" && t.Status != ledger.Cancelling {
			ids = append(ids, core.TaskID(t.Id))
		}
	}
	if len(ids) > 0 {
		c.w.Ask(host, tasks.Cancel{Task: oneOf(c.luck, ids)})
	}
}

// submitFailing runs a task that fails at each of its tries.
func (c *huntClients) submitFailing(host int) {
	if c.hasOpen(named("fails"), 2) {
		return
	}
	spec := &wire.Spec{Name: "fails", Argv: []string{Work, "1s", "exit=3"}, Retries: c.luck.Uint32N(3)}
	c.submitSpec(host, c.w.mintTask(), spec, func(*Call) {})
}

// submitBatch runs an array, and then a task that waits for it.
func (c *huntClients) submitBatch(host int) {
	if c.hasOpen(named("batch"), 1) {
		return
	}
	spec := &wire.Spec{Name: "batch", Argv: []string{Work, "2s"}, Array: 6, Parallel: c.luck.Uint32N(3)}
	if c.luck.IntN(4) == 0 { // so short that members get them ahead of time
		spec = &wire.Spec{Name: "batch", Argv: []string{Work, "20ms"}, Array: 60}
	}
	id := c.w.mintTask()
	c.submitSpec(host, id, spec, func(*Call) {
		last := &wire.Spec{Name: "batch", Argv: []string{Work, "5s"}, After: [][]byte{id[:]}}
		c.submitSpec(c.anyMember(), c.w.mintTask(), last, func(*Call) {})
	})
}

// checkEnd checks the status with which a task has ended.
func (c *huntClients) checkEnd(t *wire.Task) {
	const invariant = "a task ends as its command did"
	id := core.TaskID(t.Id)
	switch name := t.Spec.Name; {
	case t.Spec.Once:
	case name == "fails" && (t.Status != ledger.Failed || t.Failures != t.Spec.Retries+1):
		c.w.fail(invariant, "task %s with %d retries is %s after %d failures", id, t.Spec.Retries, t.Status, t.Failures)
	case slices.Contains([]string{"job", "batch", "tick"}, name) && t.Status != ledger.Succeeded:
		c.w.fail(invariant, "%s %s is %s: %s", name, id, t.Status, t.Reason)
	}
}

// isOverTime reports whether a process has reached its time limit, even by a fast clock.
func (k *child) isOverTime(now moment) bool {
	limit := time.Duration(k.Spec.TimeLimitNanos)
	return limit > 0 && min(now, k.end)-k.begin >= limit-limit/20
}

// demandKills demands that healthy machines end the processes that nobody wants any more.
func (p *progress) demandKills() {
	w := p.w
	c := p.clients
	c.running = slices.DeleteFunc(c.running, func(k *child) bool { return !k.alive })
	for _, k := range c.running {
		t := w.Task(k.Task)
		isReachable := p.oracle.isHealthy(k.host) && w.isUp(k.host) || k.Spec.Leased()
		if t == nil || k.Spec.Exec || !isReachable {
			continue
		}
		isCancelled := t.Status == ledger.Cancelling || ledger.IsFinal(t.Status)
		isReplaced := lastAttempt(t).GetFence() > uint64(k.Fence)
		if !isCancelled && !isReplaced && !k.isOverTime(w.now) && !w.rowOf(k.host).Evict {
			continue
		}
		grace := killGrace
		if p.oracle.faults.had(k.host, k.begin, blowStop) { // a grace period that has begun is not cut short
			grace = stopGrace
		}
		limit := p.electionTime() + slotPause + grace
		if k.Spec.Leased() {
			limit += core.Lease
		}
		if w.hosts[k.host].isWorker() {
			limit += workerSearch
		}
		p.demand("an unwanted process ends", fmt.Sprintf("attempt %d of %s on n%d", k.Attempt, k.Task, k.host+1), bound{calm: limit})
	}
}
