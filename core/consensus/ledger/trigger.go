package ledger

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// This file says which task has fired another, whose command may then read the first one's output.

// firedBy returns the kind and the subject of the event that has made a run of a schedule, or the run that it
// retries. It returns empty strings for all other tasks.
//
// Nobody can forge these. Only the ledger and a retry set Task.Schedule, and the ledger appends EnvSchedule to the
// schedule's own variables before those of the event.
func firedBy(run *wire.Task) (kind, subject string) {
	if run.GetSchedule() == "" {
		return "", ""
	}
	for _, variable := range slices.Backward(run.Spec.Env) {
		name, value, _ := strings.Cut(variable, "=")
		switch name {
		case EnvSchedule:
			return kind, subject
		case EnvEventKind:
			kind = value
		case EnvEventSubject:
			subject = value
		}
	}
	return "", ""
}

// IsAdminAlert reports whether the event failing, failed, overdue or recovered has made a task for an administrator,
// or for one of root's tasks. The task may be nil, and must not be an element.
func IsAdminAlert(t *wire.Task) bool {
	kind, _ := firedBy(t)
	return isJobAlarm(kind) && isAdminsWork(t.Spec)
}

// MayReadTrigger reports whether target is the task whose end has made the task reader, or an element of that task,
// and whether reader may therefore read its output. The reader may be nil, and must not be an element.
func MayReadTrigger(reader, target *wire.Task) bool {
	if reader == nil || Closed(target.GetSpec()) {
		return false
	}
	kind, subject := firedBy(reader)
	switch kind {
	case "":
		// Anybody can set this variable, so it counts only for the tasks of the same user.
		return reader.Spec.By == target.Spec.GetBy() && isPartOf(target, eventVariable(reader.Spec, EnvFailedTask))
	case EndSucceeded:
		return SameOwner(reader.Spec, target.Spec) && isPartOf(target, subject)
	case EndFailed, JobFailing, JobRecovered:
		return (ByAdmin(reader.Spec) || SameParty(reader.Spec, target.Spec)) && isPartOf(target, subject)
	}
	return false // the subject is a name, which a user may have chosen to look like an ID
}

// isPartOf reports whether t is the task with an ID, or one of its elements.
func isPartOf(t *wire.Task, id string) bool {
	whole, err := core.ParseTaskID(id)
	return err == nil && (slices.Equal(t.Id, whole[:]) || slices.Equal(t.Parent, whole[:]))
}
