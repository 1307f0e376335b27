package ledger

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// This file has the turns of a task that checks each machine without draining it. A turn has two steps: the command,
// which follows the rules of a task without a check, and then the check. The leader gives no such turn. It begins
// when the command is assigned, and the machine keeps its place of --parallel until the check has ended.

// maxCheckTries bounds the tries of a check, whatever the leader's clock does.
const maxCheckTries = 64

// IsCheck reports whether a record is that of the check in a turn.
func IsCheck(t *wire.Task) bool {
	if !inTurns(t) {
		return false
	}
	is, _ := stepOf(t)
	return is == check
}

// IsUndrainedCheck reports whether a record is that of the check in an undrained turn.
func IsUndrainedCheck(t *wire.Task) bool { return t.Spec.GetTurns().GetUndrained() && IsCheck(t) }

// outlastsOutage reports whether a queued element waits for its machine while that is down. The machine may be down
// because of the step before, as after an upgrade of hb. The leader decides how long the element waits.
func outlastsOutage(t *wire.Task) bool { return inTurns(t) && (t.Spec.Drains() || IsCheck(t)) }

// whyNotUndrainedTurn is WhyNotItsTurn for an open step of an undrained turn.
func (s *State) whyNotUndrainedTurn(t *wire.Task) (string, core.Cause) {
	if IsCheck(t) {
		if s.stepBefore(t).status() != Succeeded {
			return "the step before it has not ended", core.CauseNotItsTurn
		}
		return "", ""
	}
	return s.whyNoPlace(t)
}

// keepsPlace reports whether a queued element of hb exec, or of undrained turns, takes a place of --parallel.
// Its machine's turn has begun, and may yet fail.
func (s *State) keepsPlace(t *wire.Task) bool {
	if IsCheck(t) {
		return s.stepBefore(t).status() == Succeeded
	}
	return t.Failures > 0 || t.Spec.Exec && len(t.Attempts) > 0
}

// whyNoPlace says that the turn of such an element cannot begin, because other machines have all places, or returns "".
func (s *State) whyNoPlace(t *wire.Task) (string, core.Cause) {
	if t.N == 0 || t.Spec.Parallel == 0 || t.Status != Queued || s.keepsPlace(t) {
		return "", ""
	}
	parent := s.tasks.taskOf(t)
	taken := parent.out
	for e := range s.tasks.eachQueuedOf(parent) {
		if taken >= MostAtOnce(t.Spec) {
			break
		}
		if s.keepsPlace(e.task) {
			taken++
		}
	}
	if taken >= MostAtOnce(t.Spec) {
		return "it is not the turn of " + s.directory.NameOf(core.NodeID(t.Target)), core.CauseNotItsTurn
	}
	return "", ""
}

// unbegun returns the queued elements that end when a task takes no further turns. A machine that has got the
// command still gets its check, so that its state is known.
func (s *State) unbegun(parent *entry) []*entry {
	return slices.DeleteFunc(s.tasks.queuedOf(parent), func(e *entry) bool {
		return IsUndrainedCheck(e.task) && s.stepBefore(e.task).status() != Queued
	})
}

// repeatsUndrainedCheck is repeatsCheck for the check of an undrained turn. It may change t, which must be a new record.
func (s *State) repeatsUndrainedCheck(t *wire.Task) bool {
	t.CheckSinceNanos = cmp.Or(t.CheckSinceNanos, s.wall)
	return time.Duration(s.wall-t.CheckSinceNanos) < checkLimit(t.Spec) && t.Failures < maxCheckTries
}
