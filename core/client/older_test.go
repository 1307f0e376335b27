package client

import (
	"testing"

	"hb/core"
	"hb/core/api"
)

func TestAHostListThatANodeCannotReadIsBlamedOnItsVersion(t *testing.T) {
	err := asOlder(core.Faultf(core.CodeUsage, "a task runs on all members, or on one of them, or is an array: choose one"))
	if !IsOlder(err) {
		t.Errorf("got %v", err)
	}
}

func TestTheTextDecidesOnlyIfTheNodeSendsNoCause(t *testing.T) {
	for text, want := range map[string]core.Cause{
		"no member may run it now: drained":      core.CauseNoMember,
		"it is not the turn of b":                core.CauseNotItsTurn,
		"the step before it has not ended":       core.CauseNotItsTurn,
		"exit 1; it is tried again in 4s":        core.CauseBackoff,
		"not started: 1 failed before":           core.CauseNotStarted,
		"cancelled by root@a":                    core.CauseCancelled,
		"out: the task has left no such file":    core.CauseNoSuchFile,
		"task x, which it waited for, cancelled": core.CauseOther,
		"b has no free slot":                     core.CauseNoSlot,
		`task x holds "db"`:                      core.CauseKey,
		"--at-most db: 2 run already":            core.CauseAtMost,
	} {
		if got := WaitingCause(&api.Task{Waiting: &text}); got != want {
			t.Errorf("%q from an older node: got %q, want %q", text, got, want)
		}
		if got := WaitingCause(&api.Task{Waiting: &text, WaitingCause: core.CauseHeld}); got != core.CauseHeld {
			t.Errorf("%q with a cause: got %q", text, got)
		}
	}
}

func TestTheRemedyOfAnOlderNodeIsFound(t *testing.T) {
	if got := Remedy(api.Unable{Why: "has no user hb: useradd --system hb"}); got != "useradd --system hb" {
		t.Errorf("got %q", got)
	}
}
