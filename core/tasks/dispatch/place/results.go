package place

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// This file learns from the attempts that start and end.

// relearn is how many ended tasks a new leader learns from.
const relearn = 4096

// LearnFromLedger learns the lengths of tasks and the speeds of hosts from the records in the ledger.
func (c *Chooser) LearnFromLedger(now core.Instant) {
	for _, t := range c.opt.Ledger().Recent(relearn) {
		ended := now.Add(-time.Duration(max(0, c.opt.Wall()-t.EndedNanos)))
		for _, a := range t.Attempts {
			h := c.fleet.Host(core.NodeID(a.Node))
			if h != nil && a.Outcome == ledger.Ended && a.Result != nil {
				c.fleet.Model.Record(ended, task.KeyOf(t), h.Speed, a.Result)
			}
		}
	}
}

// LearnStart learns that the process of a run exists.
func (c *Chooser) LearnStart(run *fleet.Run) {
	if t, open := c.opt.Ledger().OpenGrant(run.Fence); open {
		c.blameFailedStarts(run, t)
	}
}

// LearnResult learns from the result of a run. It reports whether the run's host is now failing the job.
func (c *Chooser) LearnResult(now core.Instant, run *fleet.Run, t *wire.Task, r *wire.Result) (isFailing bool) {
	h := run.Host
	c.fleet.Model.Record(now, run.Key, h.Speed, r)
	result := exclude.Result{Task: run.Task, Member: h.ID, Spec: run.Spec, Started: run.Since}
	if r.Good() {
		c.forgive(run, t)
		c.learnFetchTime(now, run, r)
	} else {
		result.Failure = ledger.Ending(r)
	}
	hadChoice := run.Spec.On == "" && !run.Spec.All && !c.hasFoundNoRoom(now, run, r) && !ledger.LacksInputs(run.Spec, r)
	if r.Good() || hadChoice && !task.IsAlarm(c.opt.Ledger(), t) {
		c.failures.Record(now, run.Series, result)
		isFailing = c.isFailing(now, h, run.Series, run.Spec)
	}
	if !r.Unstarted {
		c.blameFailedStarts(run, t)
	}
	return isFailing
}

// hasFoundNoRoom reports whether a run has failed before its start, with files for which no other host has room
// either. That says nothing against its host.
func (c *Chooser) hasFoundNoRoom(now core.Instant, run *fleet.Run, r *wire.Result) bool {
	endedInPreparation := r.Exit == int32(core.CodeTaskLost) && r.StartedNanos == 0 && !r.Unstarted
	return endedInPreparation && task.NeedsRoom(run.Spec, run.Payload) && !c.HasRoomElsewhere(now, run)
}

// forgive clears a host after a success there. A task with --on checks a repair, and counts for the
// user's jobs of that name or program; an administrator's counts for all users. The first line of a list
// counts for the lists that have ended.
func (c *Chooser) forgive(run *fleet.Run, t *wire.Task) {
	spec := run.Spec
	checksRepair := spec.On != "" && t.Schedule == ""
	isFirstLine := !run.Series.List.IsZero() && !c.failures.Succeeded(run.Series, run.Host.ID)
	if !checksRepair && !isFirstLine {
		return
	}
	c.failures.Forgive(run.Host.ID, func(j exclude.Job) bool {
		isSame := j.Name == spec.Name || len(spec.Argv) > 0 && j.Program == spec.Argv[0]
		mayVouch := j.User == spec.By || ledger.ByAdmin(spec)
		return isSame && mayVouch && (checksRepair || c.hasEnded(j))
	})
}

// hasEnded reports whether a job is a list that has ended.
func (c *Chooser) hasEnded(j exclude.Job) bool {
	list, ok := c.opt.Ledger().Task(j.List)
	return !j.List.IsZero() && (!ok || ledger.IsFinal(list.Status))
}

// blameFailedStarts counts a task that has started against the hosts on which it could not.
func (c *Chooser) blameFailedStarts(run *fleet.Run, t *wire.Task) {
	for _, a := range t.Attempts {
		if a.Result.GetUnstarted() && core.NodeID(a.Node) != run.Host.ID {
			c.failures.Prove(run.Series, core.NodeID(a.Node))
		}
	}
}

// isFailing reports whether a host is failing the job that has a task with the given spec.
func (c *Chooser) isFailing(now core.Instant, h *fleet.Host, job exclude.Job, spec *wire.Spec) bool {
	if h == nil || !c.failures.HasFailures(job) {
		return false
	}
	r := &Request{Info: &task.Info{Spec: spec, Series: job}, now: now}
	r.failing = c.failingHosts(r)
	return r.failuresOn(h).Failures > 0
}

// Failures returns up to limit cases of a host that is failing a job, the latest first.
func (c *Chooser) Failures(now core.Instant, limit int) (list []exclude.Finding) {
	for _, f := range slices.Backward(c.failures.Findings(now)) {
		if len(list) < limit && c.isFailing(now, c.fleet.Host(f.Last.Member), f.Job, f.Last.Spec) {
			list = append(list, f)
		}
	}
	return list
}
