package ledger

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
)

// endStranded ends the elements that the rules of earlier feature levels left waiting for ever: those
// for a member that was forgotten, and the steps of a turn after one that did not succeed.
func (s *State) endStranded(o *Outcome) {
	for _, e := range slices.Clone(s.tasks.queued.entries()) {
		if e.status() != Queued || e.task.Target == 0 { // an earlier end may have ended it
			continue
		}
		if m := s.directory.Find(core.NodeID(e.task.Target)); m == nil || m.State == directory.Left {
			s.unreached(o, e, revise(e.task), directory.Left)
			continue
		}
		if before := s.stepBefore(e.task); before != nil && IsFinal(before.status()) && !hasSucceeded(before) {
			parent := s.tasks.taskOf(e.task)
			p := revise(parent.task)
			s.skipLaterSteps(o, p, before.record())
			s.endParent(o, parent, p)
		}
	}
}

// EndWhatCannotRun ends the tasks that earlier feature levels left waiting for ever. The command that
// raises the level does so by itself. After PauseFully, which raises it without a command, call this
// as the last change of the state.
func (s *State) EndWhatCannotRun() {
	o := s.afterLastEntry()
	s.endStranded(o)
	s.followEnds(o)
	for s.endHidden(o) || s.endOrphans(o) {
		s.followEnds(o)
	}
	clear(s.tasks.fresh)
}
