package sim

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file judges what hb does for each failed run: the event failed, and the hook of --on-failure.

// started records a process. If that reports a run, it checks that the report is not too early.
func (a *alertJudge) started(k *child) {
	h := a.history
	run := core.TaskID(h.runOf(a.w.Task(k.Task)).Id)
	h.procs[run] = append(h.procs[run], k)
	if commandOf(k.Spec) == eachFailure {
		a.judgeReport(k, "the event failed", variable(k.Spec, "HB_EVENT_SUBJECT"))
	}
	failedRun := variable(k.Spec, "HB_FAILED_TASK")
	j := h.find(variable(k.Spec, "HB_FAILED_NAME"))
	if j == nil {
		return
	}
	first, isKnown := a.hooks[failedRun]
	a.require(!isKnown || first == k.Task, "a run has one hook", j, "run %s has a second", shortID(failedRun))
	a.hooks[failedRun] = k.Task
	a.judgeReport(k, "the hook", failedRun)
}

// judgeReport checks that a run had ended, had really failed, or had a silent machine when a task was
// made to report it. The report of a run that could not start has the ID of no task.
func (a *alertJudge) judgeReport(k *child, what, subject string) {
	h := a.history
	id, err := core.ParseTaskID(subject)
	if err != nil {
		return
	}
	run := a.w.Task(id)
	j := h.find(run.GetSchedule())
	if j == nil || j.isChannel {
		return
	}
	report := a.w.Task(k.Task)
	if ledger.IsFinal(run.Status) && run.Final <= report.Order {
		a.require(run.Status != ledger.Succeeded, "a successful run is not reported", j, "%s reports run %s", what, shortID(subject))
		return
	}
	at := submittedAt(report)
	j.tell(at, "%s reports run %s before its end", what, shortID(subject))
	hasFailed := slices.ContainsFunc(h.procs[id], func(p *child) bool {
		return h.exits[p.Fence] != nil && p.end <= at+overdueSlack && (p.code != 0 || p.signal != 0)
	})
	a.require(hasFailed || a.mayBeSilent(run, at), "only a real failure or silence is reported early", j,
		"%s reports run %s at %.3f, before its end (%s%s)", what, shortID(subject), at.Seconds(), variable(k.Spec, "HB_EVENT_DETAIL"), variable(k.Spec, "HB_FAILED_STATUS"))
}

// mayBeSilent reports whether a fault may have cut off a machine that had got a part of a run by a moment.
func (a *alertJudge) mayBeSilent(run *wire.Task, at moment) bool {
	attempts := run.Attempts
	for n := range run.Elements {
		attempts = slices.Concat(attempts, a.w.Task(ledger.ElementID(core.TaskID(run.Id), n+1)).GetAttempts())
	}
	return slices.ContainsFunc(attempts, func(attempt *wire.Attempt) bool {
		host := a.w.hostOfNode(attempt.Node)
		granted := moment(attempt.GrantedNanos) - epoch
		return slices.ContainsFunc(a.history.faults.since(granted-recoveryTime), func(b blow) bool {
			return b.begin <= at && (b.host == host || b.touches(host))
		})
	})
}

// judgeFailedRuns demands an event and a hook for each run whose command has really failed.
func (a *alertJudge) judgeFailedRuns(j *jobRecord) {
	for _, f := range j.results {
		if f.kind != failed || a.judgedRuns[f.run] || a.w.now-f.at < faultEcho+messageTime || f.submitted < j.added {
			continue
		}
		a.judgedRuns[f.run] = true
		run := f.run.String()
		var details []string
		isTold := false
		for _, m := range j.messages[eachFailure] {
			if m.subject == run {
				details = append(details, m.detail)
				isTold = isTold || a.history.tellsFailure(m, wholeJob)
			}
		}
		a.require(isTold, "a failed run fires failed", j,
			"run %s has exited 3 on n%d at %.3f, but its events say %q", shortID(run), f.host+1, f.at.Seconds(), details)
		if f.hook {
			_, hasHook := a.hooks[run]
			a.require(hasHook, "a failed run starts its hook", j, "run %s has none", shortID(run))
		}
	}
}
