package tasks

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file decides where an outputReader finds the output of an attempt whose machine may be gone.

// hasCopy reports whether the reader is to read a copy of an attempt's output. If the first
// hand-over has failed, a later one may have succeeded. A member that leaves hands over all its output.
func (r *outputReader) hasCopy(a *wire.Attempt) bool {
	late := a.Result.GetNotCopied() != "" || a.Result.GetLost() && a.Pool != "" && a.Outcome == ledger.Ended
	return (a.Result.GetCopies() > 0 || late || r.memberDeparted(a)) && r.noCopy != a.Fence
}

// memberDeparted reports whether an attempt is closed, and ran on a member that is no longer in the cluster.
func (r *outputReader) memberDeparted(a *wire.Attempt) bool {
	view := r.part.view
	if a.Pool != "" || a.Outcome == "" || core.NodeID(a.Node) == view.ID() {
		return false
	}
	m, known := view.Ledger().Directory().Member(core.NodeID(a.Node))
	return !known || m.State == directory.Left
}

// mayContinue reports whether the reader follows an attempt that is suspended. Its output must not
// be given up, because its machine may return and go on with it.
func (r *outputReader) mayContinue(t *wire.Task) bool {
	return r.follow && r.attempt == len(t.Attempts)-1 && r.part.view.Ledger().Suspended(t) != nil
}

// skipWorkers advances past the attempts on workers and on departed members for which nothing needs to be
// pulled, or nothing can be. It sends the output of one that the record holds.
func (r *outputReader) skipWorkers(t *wire.Task) {
	for r.attempt < len(t.Attempts) {
		a := t.Attempts[r.attempt]
		onMember := a.Pool == "" && !r.memberDeparted(a)
		if onMember || a.Outcome == "" || r.mayContinue(t) {
			return
		}
		if r.offset == 0 && r.sendRecorded(t) {
			continue
		}
		worker, _ := r.part.view.Ledger().Directory().Member(core.NodeID(a.Node))
		if r.hasCopy(a) || worker.GetState() == directory.Up {
			return
		}
		r.abandon(a)
	}
}
