package ledger

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file is how a task for all members goes over them in turns (Spec.turns): each has up
// to three elements, its steps, of which one follows the other. When the leader gives a
// member its turn (core/tasks/rolling) it is drained, and its first step begins once nothing else
// runs there. Its last step ends the drain. A step that fails leaves it, and ends the task as
// the failure of any other element does. turns_undrained.go has the turns without a drain.

// judgeTurns says what keeps turns from making sense.
func judgeTurns(spec *wire.Spec) error {
	t := spec.GetTurns()
	switch {
	case t == nil:
		return nil
	case t.Undrained && (!spec.All || t.Bare || t.Reboot || len(t.Check) == 0 || spec.Place != nil):
		return fmt.Errorf("turns without a drain are for a task on all members, and its check")
	case t.CheckDir == OwnDirectory && spec.Files == nil:
		return fmt.Errorf("a check in the directory of a task that has none")
	case !t.Undrained && (!spec.All || spec.Parallel == 0):
		return fmt.Errorf("turns are for a task on all members, so many at once")
	case t.Bare && !t.Reboot && len(t.Check) == 0:
		return fmt.Errorf("a turn of nothing")
	case len(t.Check) > 0 && t.Check[0] == "":
		return fmt.Errorf("a check without a command")
	}
	return nil
}

// inSteps gives each member of a task the elements of its turn.
func inSteps(spec *wire.Spec, members []core.NodeID) []core.NodeID {
	if spec.GetTurns() == nil {
		return members
	}
	var targets []core.NodeID
	for _, id := range members {
		for range stepsOf(spec.Turns) {
			targets = append(targets, id)
		}
	}
	return targets
}

// AwaitsTurn says why it is not yet the turn of an element of --all; empty: it is.
func (s *State) AwaitsTurn(t *wire.Task) string {
	why, _ := s.WhyNotItsTurn(t)
	return why
}

// WhyNotItsTurn returns the text of AwaitsTurn with its cause.
func (s *State) WhyNotItsTurn(t *wire.Task) (string, core.Cause) {
	if s.awaitsRetries(t) {
		if !t.Spec.All {
			return "an earlier element has failed, and is tried again first", core.CauseBackoff
		}
		return "it has failed on another machine, and is tried there again first", core.CauseOther
	}
	if !inTurns(t) && t.Spec.Exec && s.features >= core.FeaturesRollouts {
		return s.whyNoPlace(t)
	}
	if !inTurns(t) || IsFinal(t.Status) {
		return "", ""
	}
	if !t.Spec.Drains() {
		return s.whyNotUndrainedTurn(t)
	}
	m := s.directory.Find(core.NodeID(t.Target))
	if m == nil || !m.Drained || !bytes.Equal(m.Turn, t.Parent) {
		return "it is not the turn of " + s.directory.NameOf(core.NodeID(t.Target)), core.CauseNotItsTurn
	}
	_, at := stepOf(t)
	switch {
	case m.TurnState.GetCheckPaused():
		return "the check of " + m.Row.Name + " has failed, and is repeated", core.CauseOther
	case at > 0 && s.stepBefore(t).status() != Succeeded:
		return "the step before it has not ended", core.CauseNotItsTurn
	case at == 0 && len(s.tasks.on[core.NodeID(t.Target)]) > 0:
		return m.Row.Name + " has other tasks", core.CauseOther
	}
	return "", ""
}

// stepBefore returns the step before an open element in the turn of its member, or nil if there is none.
func (s *State) stepBefore(t *wire.Task) *entry {
	if _, at := stepOf(t); !inTurns(t) || at == 0 {
		return nil
	}
	return s.tasks.all.get(place{at: t.Order, cause: t.Cause, n: t.N - 1})
}

// skipLaterSteps cancels the rest of a member's turn if its step t has not succeeded. It counts those
// steps in p, the next record of their task. The member stays drained.
func (s *State) skipLaterSteps(o *Outcome, p, t *wire.Task) {
	if !inTurns(t) || t.Status == Succeeded {
		return
	}
	why := fmt.Sprintf("%s: the %s on %s did not succeed", notStarted, StepName(t), s.directory.NameOf(core.NodeID(t.Target)))
	for n := t.N + 1; n <= p.Elements; n++ {
		e := s.tasks.all.get(place{at: t.Order, cause: t.Cause, n: n})
		if e.record().Target != t.Target {
			return
		}
		if e.status() == Queued {
			s.cancelQueued(o, e, p, why)
		}
	}
}

// inTurns reports whether a record is of an element that is a step in its member's turn.
func inTurns(t *wire.Task) bool { return t.N > 0 && t.Spec.GetTurns() != nil }

// usualReturn is enough for a server that tests all its memory at each start.
const usualReturn = 15 * time.Minute

// ReturnWithin is how long a member may be away while a task has steps for it.
func ReturnWithin(spec *wire.Spec) time.Duration {
	return cmp.Or(time.Duration(spec.GetTimeLimitNanos()), usualReturn)
}

// judgeTurn says why a member does not get its turn at a task.
func (s *State) judgeTurn(c *wire.Drain) *wire.Verdict {
	e := s.lookup(c.Turn)
	switch {
	case e == nil || e.task == nil || !e.task.Spec.Drains() || e.task.Status != Running:
		return refuse(core.CodeNo, "no task goes over the members in turns under this ID")
	case !c.On:
		return refuse(core.CodeBadInput, "a turn begins with a drain")
	}
	busy, waits := 0, false
	for _, turn := range s.Turns(core.TaskID(c.Turn)) {
		switch {
		case turn.Node == core.NodeID(c.Node):
			waits = !turn.Over
		case turn.Begun && !turn.Over:
			busy++
		}
	}
	if !waits || busy >= MostAtOnce(e.task.Spec) {
		return refuse(core.CodeBusy, "%s has no turn now: %d others have theirs", s.directory.NameOf(core.NodeID(c.Node)), busy)
	}
	return nil
}

// Turn is how far a member is with its turn at a task.
type Turn struct {
	Node core.NodeID
	// Given says that it is drained for the task now, Begun that it was or has taken a
	// step, Over that it takes none any more.
	Given, Begun, Over bool
}

// Turns are those of all members of a task, in the order of their IDs.
func (s *State) Turns(task core.TaskID) (turns []Turn) {
	for _, t := range s.Elements(task) {
		node := core.NodeID(t.Target)
		if n := len(turns); n == 0 || turns[n-1].Node != node {
			m := s.directory.Find(node)
			given := m != nil && m.Drained && bytes.Equal(m.Turn, t.Parent)
			turns = append(turns, Turn{Node: node, Given: given, Begun: given || t.Status != Queued, Over: true})
		}
		last := &turns[len(turns)-1]
		last.Over = last.Over && IsFinal(t.Status)
	}
	return turns
}

// completesTurn reports whether an element is the last step of its turn, and has succeeded.
func completesTurn(t *wire.Task) bool {
	return inTurns(t) && t.Status == Succeeded && t.N%StepsPerTurn(t.Spec) == 0
}

// IsUnstarted reports whether a task has ended without any attempt that may have started.
func IsUnstarted(t *wire.Task) bool {
	mayHaveStarted := func(a *wire.Attempt) bool {
		return a.GivenBack == "" && !(a.Result.GetCancelled() && a.Result.Unstarted)
	}
	return IsFinal(t.Status) && t.Status != Unknown && !slices.ContainsFunc(t.Attempts, mayHaveStarted)
}

// endTurn ends the drain of a member whose last step has succeeded, or whose first step was cancelled
// before it started. A member that somebody else has drained, too, stays so.
func (s *State) endTurn(o *Outcome, t *wire.Task) {
	if Reboots(t) && (t.Status == Succeeded || t.Status == Failed) {
		s.reviseTurn(o, t.Target, func(t *wire.TurnState) { t.Rebooting = false })
	}
	old := s.directory.Find(core.NodeID(t.Target))
	if !inTurns(t) || old == nil || !bytes.Equal(old.Turn, t.Parent) {
		return
	}
	_, at := stepOf(t)
	isUnused := at == 0 && t.Status == Cancelled && IsUnstarted(t) && s.features >= core.FeaturesRollouts
	if !completesTurn(t) && !isUnused {
		return
	}
	m := proto.CloneOf(old)
	keep := old.TurnState.GetKeepDrained()
	m.Drained, m.Evict, m.Turn, m.TurnState, m.Index = keep, keep && old.Evict, nil, nil, s.applied
	s.setMember(m)
	o.Members = append(o.Members, m)
	if old.Drained && !keep {
		o.Events = append(o.Events, drainEvent(o, m, old.Turn))
	}
}
