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
	if run.Order > sc.Order {
		return false
	}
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

// retriesSetBy returns the delayed retries of the schedules that a command would set.
func (r Runs) retriesSetBy(c *wire.Command) []*entry {
	if !r.cancelsStale() {
		return nil
	}
	delayed := r.cancellable(c, c.GetSetSchedule().GetSchedule().GetName())
	for _, set := range c.GetChangeSchedules().GetSet() {
		delayed = append(delayed, r.cancellable(c, set.GetSchedule().GetName())...)
	}
	return slices.DeleteFunc(delayed, func(e *entry) bool { return e.task.Failures == 0 })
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

// cancelIfStale cancels a task or an element that waits for its retry, if its run is stale. The other
// elements of the run go on.
func (r Runs) cancelIfStale(o *Outcome, e *entry) {
	if !r.cancelsStale() || e.status() != Queued {
		return
	}
	run := r.Of.tasks.taskOf(e.task)
	why := r.whyStale(run.task)
	p := provenance{r.Of}
	// After a failed attempt it is not known who has changed the schedule. It may be an ordinary user.
	if why == "" || !o.Command.GetAdmin() && p.closedWaiter(run) != nil {
		return
	}
	if p.byOrdinaryUser(o.Command) {
		p.taint(run)
	}
	subject := o.Task
	isSubject := subject == e.task
	why = cancelledBy(o.By) + ": " + why
	if run == e {
		r.Of.end(o, e, revise(e.task), Cancelled, why, nil)
	} else {
		r.cutShort(o, run, e, why)
	}
	o.Task = subject
	if isSubject {
		o.Task = e.record()
	} else if run == e {
		o.Also = append(o.Also, e.record())
	}
}
