package sim

import (
	"slices"
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestAForgottenWorkerIsListedUntilItsResultsAreReportedLost(t *testing.T) {
	p := startPool(t)
	worker, note := p.idOf(theWorker), &wire.Uncopied{Tasks: 1}
	report := func(from, to *wire.Uncopied) {
		changes := []*wire.UncopiedChange{{Node: uint64(worker), From: from, To: to}}
		p.insist(p.Leader(), tasks.ReportCopies{Report: &wire.CopyReport{Uncopied: changes}})
	}
	listed := func() bool {
		view := answer[status.MembersView](t, p.World, p.Ask(p.Leader(), status.GetMembers{Workers: true}))
		return slices.ContainsFunc(view.Members, func(m status.MemberView) bool { return m.ID == worker })
	}
	report(nil, note)
	p.Kill(theWorker)
	p.pass(15 * time.Second)
	p.insist(p.Leader(), node.Forget{Node: worker})
	if !listed() {
		t.Error("before the audit, the worker is not listed, so nothing warns of its results")
	}
	report(note, &wire.Uncopied{})
	if listed() {
		t.Error("after the audit, the worker is still listed")
	}
}
