package ledger

import (
	"slices"
	"strings"
	"unicode"

	"hb/core"
	"hb/core/wire"
)

// followUp is the number by which the task that a failure makes is told from
// the elements of the failed one; no task has so many.
const followUp = 1<<32 - 1

// FollowUpID is the ID of the task that is made when this one fails.
func FollowUpID(id core.TaskID) core.TaskID { return ElementID(id, followUp) }

// runLine has a shell run the command line that is its first word, which finds as $1, $2
// and $3 what a program is told; but a program may have spaces in its name, too.
const runLine = `[ -x "$0" ] && exec "$0" "$@"; eval "$0"`

// oneLine has spaces in the place of a name's control characters: it may become the
// subject of a mail.
func oneLine(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, name)
}

// afterFailure makes the task that is to run because another failed. It is no
// submit of anybody's: nobody else can make a task with its ID, and the failed
// one ends once, so it is made once. Its command is told what failed, and how, and reads the
// end of what that has printed, as cron would have mailed it.
func (s *State) afterFailure(o *Outcome, t *wire.Task) {
	command := t.Spec.OnFailure
	if command == "" || t.N > 0 || !isFailure(t, s.features) {
		return
	}
	if t.Alarmed || len(t.ReportedOn) > 0 && !s.keepsProblems() { // the hook was made before the run ended
		return
	}
	id := FollowUpID(core.TaskID(t.Id))
	if s.tasks.find(id) != nil {
		o.Events = append(o.Events, Event{Administered, Name(t), "its --on-failure was not started: another task has the ID " + id.String()})
		return
	}
	failed := t.Spec.Name
	if s.features >= core.FeaturesFailureLine {
		failed = oneLine(failed)
	}
	made := &wire.Task{
		Id: id[:], Status: Queued, Index: o.Fence.Index(), Order: uint64(o.Fence), Cause: s.hookCause(o, t), SubmittedNanos: s.wall, Chain: t.Chain, By: t.By,
		Origin: t.Origin, ByNonAdmin: t.ByNonAdmin,
		Spec: &wire.Spec{
			Name: command[strings.LastIndexByte(command, '/')+1:],
			Argv: []string{command, failed, t.Status, core.TaskID(t.Id).String()},
			Env:  []string{EnvFailedTask + "=" + core.TaskID(t.Id).String(), EnvFailedName + "=" + failed, EnvFailedStatus + "=" + t.Status},
		},
	}
	made.Spec = signedLike(made.Spec, t.Spec)
	made.Spec.Closed = Closed(t.Spec)
	program, _, isLine := strings.Cut(command, " ")
	switch {
	case s.features >= core.FeaturesNamedTasks && defines(s.Directory(), command):
		made.Spec.Name, made.Spec.Args, made.Spec.Argv = command, made.Spec.Argv[1:], nil
	case s.features >= core.FeaturesFailureLine && isLine:
		made.Spec.Name = program[strings.LastIndexByte(program, '/')+1:]
		made.Spec.Argv = append([]string{"/bin/sh", "-c", runLine}, made.Spec.Argv...)
	}
	if s.features >= core.FeaturesFailureText {
		made.Spec.Stdin = slices.Concat(t.Result.GetStdoutTail(), t.Result.GetStderrTail())
	}
	s.tasks.add(made)
	o.Also = append(o.Also, made)
	o.Events = append(o.Events, Event{"task-submitted", id.String(), made.Spec.Name + ", because " + Name(t) + " is " + t.Status})
}

// madeByTwin in the cause of a hook tells it from the hooks that have the order of their task there.
const madeByTwin = 1 << 62

// hookCause returns a cause for the hook of t that no other task of this command has. That is the order
// of t, unless one event has made several tasks, which share their order, and another of them has failed, too.
func (s *State) hookCause(o *Outcome, t *wire.Task) uint64 {
	if s.tasks.all.get(place{at: uint64(o.Fence), cause: t.Order}) == nil {
		return t.Order
	}
	o.twins++
	return madeByTwin + o.twins
}
