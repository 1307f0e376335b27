package ledger

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file says which step of a turn an element is, and what that step runs.

// step is what an element does in the turn of its member.
type step int

const (
	work   step = iota // the task's own command
	reboot             // its member reboots
	check              // the command that tells whether the member is well
)

// stepsOf are those of one turn, in order.
func stepsOf(t *wire.Turns) (steps []step) {
	if !t.GetBare() {
		steps = append(steps, work)
	}
	if t.GetReboot() {
		steps = append(steps, reboot)
	}
	if len(t.GetCheck()) > 0 {
		steps = append(steps, check)
	}
	if len(steps) == 0 { // which judgeTurns refuses, but not whoever reads a snapshot
		return []step{work}
	}
	return steps
}

// stepOf is which step an element is, and its place among those of its member, from 0.
func stepOf(t *wire.Task) (is step, at int) {
	steps := stepsOf(t.Spec.Turns)
	at = int(t.N-1) % len(steps)
	return steps[at], at
}

// StepSpec is what an element runs: what its task says, or its step.
func StepSpec(t *wire.Task) *wire.Spec {
	if !inTurns(t) {
		return t.Spec
	}
	is, _ := stepOf(t)
	return stepSpec(t.Spec, is)
}

func stepSpec(whole *wire.Spec, is step) *wire.Spec {
	switch is {
	case reboot:
		return &wire.Spec{Name: "reboot", Once: true, TimeLimitNanos: int64(ReturnWithin(whole)), Turns: &wire.Turns{Bare: true, Reboot: true}}
	case check:
		return signedLike(checkSpec(whole), whole)
	}
	spec := proto.CloneOf(whole)
	spec.Turns = nil
	return spec
}

// OwnDirectory, as Turns.CheckDir, is the directory in which the command of the turn has run.
const OwnDirectory = "."

// checkSpec returns what the check of a task runs. Without a drain, a check that is a command gets the surroundings
// of the task's own command, and a check that hangs is ended.
func checkSpec(whole *wire.Spec) *wire.Spec {
	turns := whole.Turns
	spec := &wire.Spec{Name: turns.Check[0], Once: true, TimeLimitNanos: whole.TimeLimitNanos, Exec: whole.Exec}
	if turns.Undrained {
		spec.TimeLimitNanos = cmp.Or(spec.TimeLimitNanos, int64(checkWithin))
	}
	if turns.Named {
		spec.Args = turns.Check[1:]
		return spec
	}
	spec.Argv = turns.Check
	spec.User = whole.User
	if !turns.Undrained {
		return spec
	}
	spec.Env, spec.Environment, spec.Escaped = whole.Env, whole.Environment, whole.Escaped
	spec.Here, spec.Umask = whole.Here, whole.Umask
	if turns.CheckDir != OwnDirectory {
		spec.Cwd = turns.CheckDir
	}
	if spec.Escaped {
		spec.Cwd = wire.Escape(spec.Cwd)
		spec.Argv = nil
		for _, word := range turns.Check {
			spec.Argv = append(spec.Argv, wire.Escape(word))
		}
	}
	return spec
}

// DirectoryOf returns the fence of the attempt in whose directory an open check runs, or 0. Only a command shares
// the directory of a command, because a named task may run as another user.
func (s *State) DirectoryOf(t *wire.Task) uint64 {
	if !IsCheck(t) || t.Spec.Turns.CheckDir != OwnDirectory || t.Spec.Turns.Named || t.Spec.Turns.Bare || len(t.Spec.Argv) == 0 {
		return 0
	}
	_, at := stepOf(t)
	attempts := s.tasks.all.get(place{at: t.Order, cause: t.Cause, n: t.N - uint32(at)}).record().Attempts
	if len(attempts) == 0 {
		return 0
	}
	return attempts[len(attempts)-1].Fence
}

// StepsPerTurn returns how many elements a task has for each of its machines.
func StepsPerTurn(spec *wire.Spec) uint32 { return uint32(len(stepsOf(spec.GetTurns()))) }

// unfitForTurn says what keeps a member from the steps beside the task's own command, and how
// near it is to them.
func unfitForTurn(spec *wire.Spec, o *wire.Offer) (why string, near int) {
	turns := spec.GetTurns()
	if turns.GetReboot() && !o.GetReboots() {
		return "is not to be rebooted by hb", unrebooted
	}
	if len(turns.GetCheck()) > 0 {
		return unfit(stepSpec(spec, check), o)
	}
	return "", 0
}

// lacksOnlyCheck reports whether a member would get a task, if it could run the task's check.
func (s *State) lacksOnlyCheck(spec *wire.Spec, m *wire.Agreed) bool {
	if s.features < core.FeaturesRollouts || m.State != directory.Up || len(spec.GetTurns().GetCheck()) == 0 {
		return false
	}
	unchecked := proto.CloneOf(spec)
	unchecked.Turns = &wire.Turns{Bare: spec.Turns.Bare, Reboot: spec.Turns.Reboot}
	return Objection(unchecked, m) == "" && Objection(spec, m) != ""
}

// Reboots reports whether an element is the reboot of its member, which is not lost while
// that is down.
func Reboots(t *wire.Task) bool {
	if !inTurns(t) {
		return false
	}
	is, _ := stepOf(t)
	return is == reboot
}

// StepName is what an element does in the turn of its member: its task's command, reboot or
// check; empty for an element of any other task.
func StepName(t *wire.Task) string {
	if !inTurns(t) {
		return ""
	}
	is, _ := stepOf(t)
	return [...]string{work: "command", reboot: "reboot", check: "check"}[is]
}
