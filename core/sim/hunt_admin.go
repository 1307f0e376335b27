package sim

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/lifecycle"
	"hb/core/wire"
)

// This file has what an administrator does during a hunt: hb exec, rolling runs and drains.

// exec runs a command on all members, at once or one after another.
func (c *huntClients) exec(host int) {
	if c.hasOpen(func(s *wire.Spec) bool { return s.Exec }, 2) {
		return
	}
	spec := &wire.Spec{
		Name: "exec", Argv: []string{Work, oneOf(c.luck, []string{"3s", "20s"})}, Exec: true, All: true, Once: true, By: "root", Admin: true,
		Parallel: uint32(c.luck.IntN(2)),
	}
	c.submitSpec(host, c.w.mintTask(), spec, func(*Call) {})
}

// roll begins a rolling run, which drains one member after another.
func (c *huntClients) roll(host int) {
	if c.hasOpen(func(s *wire.Spec) bool { return s.Turns != nil }, 1) {
		return
	}
	spec := &wire.Spec{
		Name: "roll", Argv: []string{Work, "1s"}, All: true, Once: true, By: "root", Admin: true,
		Parallel: 1, Turns: &wire.Turns{Check: []string{Work, "50ms"}},
	}
	c.submitSpec(host, c.w.mintTask(), spec, func(*Call) {})
}

// drain resumes the drained machines, or else drains one and waits until it is idle. It prefers one
// that is down, and at times has its tasks ended.
func (c *huntClients) drain(via int) {
	if c.resume(via) {
		return
	}
	w := c.w
	victim := slices.IndexFunc(w.hosts, func(h *host) bool { return !w.isUp(h.i) })
	if victim < 0 || c.luck.IntN(2) == 0 {
		victim = c.luck.IntN(len(w.hosts))
	}
	q := lifecycle.Drain{Node: w.referee.who[victim], On: true, Wait: true, KillAfter: oneOf(c.luck, []time.Duration{-1, -1, time.Second})}
	w.ask(w.hosts[via], q, func(call *Call) {
		if !call.Lost && call.Fault() == nil {
			c.emptiedAt[victim] = max(c.emptiedAt[victim], call.seen.end)
			c.checkDrained()
		}
	})
}

// checkDrained checks that no job that was granted before a finished drain is open on that machine.
func (c *huntClients) checkDrained() {
	for _, t := range c.w.referee.ledger.OpenGrants() {
		attempt := ledger.OpenAttempt(t)
		host := c.w.hostOfNode(attempt.Node)
		if !t.Spec.All && !t.Pinned && core.Fence(attempt.Fence).Index() <= c.emptiedAt[host] {
			c.w.fail("no attempt outlasts a finished drain", "%s is open on n%d", describeAttempt(t), host+1)
		}
	}
}

// resume ends all drains but that of an open rolling run, and reports whether there were any.
func (c *huntClients) resume(host int) (found bool) {
	for _, m := range c.w.referee.ledger.Directory().All() {
		hasTurn := len(m.Turn) > 0 && !ledger.IsFinal(c.w.Task(core.TaskID(m.Turn)).GetStatus())
		if m.Drained && !hasTurn {
			c.w.Ask(host, lifecycle.Drain{Node: core.NodeID(m.Row.Id), KillAfter: -1})
			found = true
		}
	}
	return found
}

// checkAssignment checks a task that the log has just given to a machine.
func (c *huntClients) checkAssignment(t *wire.Task) {
	open := uint32(0)
	for _, other := range c.w.referee.ledger.OpenGrants() {
		if slices.Equal(other.Parent, t.Parent) {
			open++
		}
	}
	if limit := t.Spec.Parallel; limit > 0 && open > limit && !t.Spec.Exec {
		c.w.fail("no more elements run than --parallel allows", "%s %s has %d", t.Spec.Name, core.TaskID(t.Parent), open)
	}
}

// checkStart checks a process that has just started.
func (c *huntClients) checkStart(k *child) {
	// A measurement of memory is valid for a second, and the start follows at once on a sound machine.
	const lag = 3 * time.Second
	w := c.w
	h := w.hosts[k.host]
	c.running = append(c.running, k)
	if !c.oracle.conditions.areIdeal() || len(c.oracle.faults.since(w.now-lag)) > 0 {
		return
	}
	row := w.rowOf(k.host)
	mayRunAnywhere := k.Spec.Name == "job" && k.Spec.On == ""
	if row.Drained && mayRunAnywhere && k.Fence.Index() > c.drainedAt[k.host] {
		w.fail("a drained machine gets no task", "%s starts task %s", h.name, k.Task)
	}
	need := memoryNeed(k.Spec)
	reserved := h.memoryReserved()
	besideOthers := need > 0 && reserved > need
	if besideOthers && reserved > h.memory.room && w.now-h.memory.changed > lag {
		w.fail("a task starts only with its memory", "with task %s, %d of %d bytes are reserved on %s", k.Task, reserved, h.memory.room, h.name)
	}
}

// applied follows the log.
func (c *huntClients) applied(o *ledger.Outcome) {
	c.register.applied(o)
	c.jobs.applied(o)
	if o.Verdict != nil {
		return
	}
	if drain := o.Command.GetDrain(); drain.GetOn() {
		c.drainedAt[c.w.hostOfNode(drain.Node)] = o.Fence.Index()
	}
	if o.Command.GetResumeAttempt() != nil {
		c.checkDrained()
	}
	if ledger.IsFinal(o.Task.GetStatus()) {
		c.checkEnd(o.Task)
	}
	if o.Command.GetAssign() != nil {
		c.checkAssignment(o.Task)
	}
}
