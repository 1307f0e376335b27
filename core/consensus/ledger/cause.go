package ledger

import (
	"strings"

	"hb/core"
	"hb/core/wire"
)

// The log stores reasons as text alone, and replaying it must give the same text in every
// version. This file reads the parts of those texts that are therefore fixed.

// notStarted begins the reason of an element that was given up because others had failed.
const notStarted = "not started"

// ReasonCause classifies the reason of a task. It returns "" if there is none.
func ReasonCause(t *wire.Task) core.Cause {
	switch {
	case t.Reason == "":
		return ""
	case strings.HasPrefix(t.Reason, Cancelled):
		return core.CauseCancelled
	case strings.HasPrefix(t.Reason, notStarted):
		return core.CauseNotStarted
	case strings.HasPrefix(t.Reason, "left out: "): // see skipElement
		return core.CauseSkipped
	}
	return core.CauseOther
}

// SplitUnable returns the parts of a reason of the form "PROBLEM: COMMAND". The command may be missing.
func SplitUnable(u *wire.Unable) (problem, remedy string) {
	problem, remedy, _ = strings.Cut(u.Why, ": ")
	return problem, remedy
}

// saysNotRepeated reports whether a reason is that of an interrupted run whose schedule has changed.
func saysNotRepeated(reason string) bool { return strings.HasPrefix(reason, reasonNotRepeated) }

// saysMoved reports whether a reason is that of a run whose schedule was moved.
func saysMoved(reason string) bool { return strings.HasSuffix(reason, reasonMoved) }
