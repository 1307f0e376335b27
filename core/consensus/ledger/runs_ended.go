package ledger

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file keeps the last runs of each schedule.

// KeepRuns is how many ended runs a schedule remembers.
const KeepRuns = 20

// withRun returns the next record of a schedule whose run t has ended.
func (s *State) withRun(old *wire.Schedule, t *wire.Task) *wire.Schedule {
	sc := proto.CloneOf(old)
	sc.Runs = append(sc.Runs[max(0, len(sc.Runs)+1-KeepRuns):], s.runOf(t))
	if slices.Equal(sc.BusyRun, t.Id) {
		sc.BusyRun = nil
		sc.BusyOn = ""
	}
	if succeededEverywhere(t) {
		sc.SucceededNanos = s.wall
	}
	return sc
}

// succeededEverywhere reports whether the end of a task shows that its job works everywhere.
func succeededEverywhere(t *wire.Task) bool { return t.Status == Succeeded && !skippedBusy(t) }

// runOf returns what a schedule remembers of an ended task.
func (s *State) runOf(t *wire.Task) *wire.LastEnd {
	run := &wire.LastEnd{Task: t.Id, Status: t.Status, Exit: cmp.Or(t.Result.GetExit(), t.Worst), Nanos: t.EndedNanos, Reason: s.unreachedReason(t)}
	if t.Elements > 0 {
		run.TookNanos = max(0, t.EndedNanos-t.SubmittedNanos)
	} else if n := len(t.Attempts); n > 0 {
		run.Member = s.directory.NameOf(core.NodeID(t.Attempts[n-1].Node))
		run.TookNanos = max(0, t.Result.GetEndedNanos()-t.Result.GetStartedNanos())
	}
	return run
}

// unreachedReason returns the reason of a run for all members that has failed although none of its
// commands has, or "".
func (s *State) unreachedReason(t *wire.Task) string {
	if t.Status != Failed || !t.Spec.All || t.Failed > 0 || s.features < core.FeaturesChanges {
		return ""
	}
	return shortened(t.Reason)
}

// endDetail returns how a task has ended, like "failed: exit 3".
func endDetail(t *wire.Task) string { return strings.TrimSuffix(t.Status+": "+t.Reason, ": ") }
