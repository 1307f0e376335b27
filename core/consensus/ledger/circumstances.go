package ledger

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file records in a run of a job what hb task show compares with the last successful run.

// maxReleaseBytes bounds the version of hb and the release of a kernel, which a machine states itself.
const maxReleaseBytes = 64

func boundedRelease(release string) string {
	return oneLine(strings.ToValidUTF8(release[:min(len(release), maxReleaseBytes)], ""))
}

// scheduleCircumstances returns when and by whom sc was last edited, for the record of a new run.
func (s *State) scheduleCircumstances(sc *wire.Schedule) *wire.Circumstances {
	if s.features < core.FeaturesChanges {
		return nil
	}
	return &wire.Circumstances{ScheduleSetNanos: sc.SetNanos, ScheduleSetBy: cmp.Or(sc.EditedBy, sc.By)}
}

// isJobRun reports whether t is a run of a schedule or of a named task, or its part on one machine
// of --all. The elements of an array are too many.
func (s *State) isJobRun(t *wire.Task) bool {
	if t.N == 0 {
		return t.Schedule != "" || s.isNamed(t.Spec)
	}
	return t.Target != 0 && !inTurns(t) && s.isJobRun(s.tasks.taskOf(t).record())
}

// noteMachine records in t, the next record of a task, the machine that it is assigned to.
func (s *State) noteMachine(t *wire.Task, m *wire.Agreed) {
	if s.features < core.FeaturesChanges || !s.isJobRun(t) {
		return
	}
	t.Circumstances = &wire.Circumstances{
		Version:          boundedRelease(m.Row.Version),
		Definition:       DefinitionOf(t.Spec, m.Offer).GetDigest(),
		ScheduleSetNanos: t.Circumstances.GetScheduleSetNanos(),
		ScheduleSetBy:    t.Circumstances.GetScheduleSetBy(),
	}
}

// noteBoot adds the boot of its machine to the final record of a task. At the time of the
// assignment, a machine that has just started may still have the offer of its last boot.
func (s *State) noteBoot(t *wire.Task) {
	if t.Circumstances == nil || len(t.Attempts) == 0 {
		return
	}
	last := t.Attempts[len(t.Attempts)-1]
	m := s.directory.Find(core.NodeID(last.Node))
	if m.GetRow().GetInstance() != last.Instance {
		return
	}
	t.Circumstances = proto.CloneOf(t.Circumstances)
	t.Circumstances.Boot = m.GetOffer().GetBoot()
	t.Circumstances.Kernel = m.GetOffer().GetKernel()
}
