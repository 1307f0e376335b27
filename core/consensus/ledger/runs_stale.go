package ledger

import (
	"bytes"
	"slices"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// These are the reasons for which hb cancels the retry of a run.
const (
	reasonRemoved    = "its schedule was removed"
	reasonNewCommand = "the command of its schedule was replaced"
	reasonStaleAlert = "the alert is no longer true"
)

func (r Runs) cancelsStale() bool { return r.Of.features >= core.FeaturesStaleRetries }

// isSuperseded reports whether a schedule has got another command since a run was submitted. The
// variables, the directory, the input and the files are part of the command.
func isSuperseded(run *wire.Task, sc *wire.Schedule) bool {
	return run.Order <= sc.Order && hasOtherCommand(run, sc)
}

// hasOtherCommand reports whether the command of a run differs from the present one of its schedule.
func hasOtherCommand(run *wire.Task, sc *wire.Schedule) bool {
	old := run.Spec
	env := old.Env
	if added := slices.Index(env, EnvSchedule+"="+sc.Name); added >= 0 { // see scheduledSpec
		env = env[:added]
	}
	sameProgram := slices.Equal(old.Argv, sc.Spec.Argv) && (len(old.Argv) > 0 || old.Name == sc.Spec.Name)
	sameContext := slices.Equal(old.Args, sc.Spec.Args) && slices.Equal(env, sc.Spec.Env) && old.Cwd == sc.Spec.Cwd
	sameData := bytes.Equal(old.Stdin, sc.Spec.Stdin) &&
		bytes.Equal(old.Input.GetId(), sc.Spec.Input.GetId()) &&
		bytes.Equal(old.Files.GetId(), sc.Spec.Files.GetId())
	return !sameProgram || !sameContext || !sameData
}

// queuedRetries returns the entries of a run that are queued again after a failure or an interruption:
// the run itself, or some of its elements.
func (r Runs) queuedRetries(run *entry) []*entry {
	if !r.mayRepeat(run.task) {
		return nil
	}
	var retries []*entry
	for _, e := range r.queued(run) {
		failed := e.task.Failures > 0 && !IsCheck(e.task)
		if failed || r.wasInterrupted(e.task) {
			retries = append(retries, e)
		}
	}
	return retries
}

// Retrying returns the runs of a schedule that wait for a retry, as a whole or in part, oldest first.
func (r Runs) Retrying(sc *wire.Schedule) []core.TaskID {
	var ids []core.TaskID
	for _, run := range r.open(sc.GetName()) {
		if belongsTo(run.task, sc.Spec) && len(r.queuedRetries(run)) > 0 {
			ids = append(ids, run.id())
		}
	}
	return ids
}

// changedSchedules returns the names of the schedules that a command would set or remove.
func changedSchedules(c *wire.Command) []string {
	names := []string{c.GetSetSchedule().GetSchedule().GetName(), c.GetDropSchedule().GetName()}
	names = append(names, c.GetChangeSchedules().GetDrop()...)
	for _, set := range c.GetChangeSchedules().GetSet() {
		names = append(names, set.GetSchedule().GetName())
	}
	return names
}

// changedBy returns the open runs of the schedules that a command would set or remove.
func (r Runs) changedBy(c *wire.Command) []*entry {
	if !r.cancelsStale() {
		return nil
	}
	var runs []*entry
	for _, name := range changedSchedules(c) {
		sc, known := r.Of.Schedule(name)
		if !known {
			continue
		}
		for _, run := range r.open(name) {
			if belongsTo(run.task, sc.Spec) {
				runs = append(runs, run)
			}
		}
	}
	return runs
}

// endRetries cancels the queued retries of a run after its schedule was changed. If an ordinary user
// has removed the schedule or replaced its command, endRetries also taints the run.
func (r Runs) endRetries(o *Outcome, run *entry) {
	if run.task == nil || !r.mayRepeat(run.task) { // it may have ended with the schedule
		return
	}
	p := provenance{r.Of}
	if p.byOrdinaryUser(o.Command) && r.isOutdated(run.task) {
		p.taint(run)
	}
	for _, e := range r.queuedRetries(run) {
		r.cancelIfStale(o, e)
	}
}

// forbidsRetry reports whether a task or an element has lost its retries, because its run is outdated.
// A tainted run keeps them while a task with --user waits for it. Otherwise an ordinary user could
// decide whether that task starts.
func (r Runs) forbidsRetry(t *wire.Task) bool {
	if !r.cancelsStale() {
		return false
	}
	run := r.Of.tasks.taskOf(t)
	if !r.isOutdated(run.task) {
		return false
	}
	return !isTainted(run.task) || provenance{r.Of}.closedWaiter(run) == nil
}

// isOutdated reports whether the schedule of a run was removed, or has another command.
func (r Runs) isOutdated(run *wire.Task) bool {
	why := r.whyStale(run)
	return why == reasonRemoved || why == reasonNewCommand
}

// whyStale returns why a run is not to be retried, or "".
func (r Runs) whyStale(run *wire.Task) string {
	sc, known := r.Of.Schedule(run.Schedule)
	switch {
	case run.Schedule == "":
		return ""
	case !known:
		return reasonRemoved
	case isSuperseded(run, sc):
		return reasonNewCommand
	case incident.IsStale(outboxOf(sc).SentBy(run.Id)):
		return reasonStaleAlert
	}
	return ""
}

// cancelIfStale ends a task or an element that waits for a further attempt, if its run is stale. The
// other elements of the run go on.
func (r Runs) cancelIfStale(o *Outcome, e *entry) {
	if !r.cancelsStale() || e.status() != Queued {
		return
	}
	run := r.Of.tasks.taskOf(e.task)
	if why := r.whyStale(run.task); why != "" && r.admitEnd(o.Command, run) {
		r.endQueued(o, e, why)
	}
}

// admitEnd reports whether a command may end a part of a run, and taints the run if an ordinary user
// does so. Only an administrator may end a run for which a task with --user waits.
func (r Runs) admitEnd(c *wire.Command, run *entry) bool {
	p := provenance{r.Of}
	// A command without a user carries out an earlier change, which an administrator made unless the run is tainted.
	forAdmin := r.endsOutdated() && c.GetUser() == "" && !isTainted(run.task)
	if !c.GetAdmin() && !forAdmin && p.closedWaiter(run) != nil {
		return false
	}
	if p.byOrdinaryUser(c) {
		p.taint(run)
	}
	return true
}

// endQueued ends a queued run or element that its schedule no longer wants.
func (r Runs) endQueued(o *Outcome, e *entry, why string) {
	run := r.Of.tasks.taskOf(e.task)
	subject := o.Task
	isSubject := subject == e.task
	status, reason, result := r.outdatedEnd(o, e.task, why)
	if run == e || status != Cancelled || saysNotRepeated(reason) {
		r.Of.end(o, e, revise(e.task), status, reason, result)
		if !isSubject {
			o.Also = append(o.Also, o.Task)
		}
	} else {
		r.cutShort(o, run, e, reason)
	}
	o.Task = subject
	if isSubject {
		o.Task = e.record()
	}
}
