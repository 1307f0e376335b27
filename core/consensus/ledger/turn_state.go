package ledger

import (
	"bytes"
	"cmp"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file is what the ledger remembers so that rolling runs keep services up. All of it
// needs core.FeaturesTurnState.

const (
	// checkWithin is for how long a turn's check is repeated, unless the task's time limit
	// is shorter.
	checkWithin = time.Minute
	// CheckPause is the pause after each failure of a turn's check.
	CheckPause = 2 * time.Second
)

// reviseTurn changes the TurnState of a member.
func (s *State) reviseTurn(o *Outcome, node uint64, change func(*wire.TurnState)) {
	old := s.directory.Find(core.NodeID(node))
	if old == nil || s.features < core.FeaturesTurnState {
		return
	}
	m := proto.CloneOf(old)
	m.TurnState = cmp.Or(m.TurnState, &wire.TurnState{})
	if change(m.TurnState); proto.Size(m.TurnState) == 0 {
		m.TurnState = nil
	}
	if !proto.Equal(m, old) {
		m.Index = s.applied
		s.setMember(m)
		o.Members = append(o.Members, m)
	}
}

// redrain takes a Drain that leaves a member drained as it is. From a user, it makes the
// drain outlast the member's turn. From the leader, it ends the pause after a failed check.
func (s *State) redrain(o *Outcome, old *wire.Agreed, c *wire.Drain) {
	if c.On && len(old.Turn) > 0 {
		s.reviseTurn(o, c.Node, func(t *wire.TurnState) {
			if len(c.Turn) == 0 {
				t.KeepDrained = true
			} else {
				t.CheckPaused = false
			}
		})
	}
}

// turnStateAfter returns the TurnState of a member after a Drain that changes its row.
func (s *State) turnStateAfter(old *wire.Agreed, c *wire.Drain) *wire.TurnState {
	if !c.On || !old.Drained || len(c.Turn)+len(old.Turn) == 0 || s.features < core.FeaturesTurnState {
		return nil
	}
	t := cmp.Or(proto.CloneOf(old.TurnState), &wire.TurnState{})
	if len(c.Turn) > 0 {
		t.CheckPaused, t.CheckSinceNanos = false, 0
	}
	// The drain that was there, or that is asked for now, is not the run's own.
	t.KeepDrained = t.KeepDrained || !bytes.Equal(c.Turn, old.Turn)
	return t
}

// StoppedRun returns the rolling run that has ended and left a member drained, if any.
func (s *State) StoppedRun(m *wire.Agreed) (id core.TaskID, stopped bool) {
	if len(m.Turn) != len(id) {
		return id, false
	}
	t, known := s.Task(core.TaskID(m.Turn))
	return core.TaskID(m.Turn), !known || IsFinal(t.Status)
}

// inOtherRun reports whether a member is drained, or down, only for its turn at a run that
// goes on. A run that queues behind that one includes the member.
func (s *State) inOtherRun(spec *wire.Spec, m *wire.Agreed) bool {
	_, stopped := s.StoppedRun(m)
	return spec.Drains() && s.features >= core.FeaturesTurnState && len(m.Turn) > 0 && !stopped && !m.TurnState.GetKeepDrained()
}

// checkLimit returns for how long the check of a task is repeated.
func checkLimit(spec *wire.Spec) time.Duration { return min(checkWithin, ReturnWithin(spec)) }

// repeatsCheck reports whether a step that has failed is a check that gets another try, and
// then has it wait for the leader.
func (s *State) repeatsCheck(o *Outcome, t *wire.Task, r *wire.Result) bool {
	if !IsCheck(t) || s.features < core.FeaturesTurnState || r.TimedOut || r.Error != "" {
		return false
	}
	if !t.Spec.Drains() {
		return s.repeatsUndrainedCheck(t)
	}
	m := s.directory.Find(core.NodeID(t.Target))
	if !bytes.Equal(m.GetTurn(), t.Parent) {
		return false
	}
	within := checkLimit(t.Spec)
	since := cmp.Or(m.TurnState.GetCheckSinceNanos(), s.wall)
	// The count bounds the tries whatever the leader's clock does.
	if time.Duration(s.wall-since)+CheckPause > within || time.Duration(t.Failures)*CheckPause > within {
		return false
	}
	s.reviseTurn(o, t.Target, func(t *wire.TurnState) { t.CheckPaused, t.CheckSinceNanos = true, since })
	return true
}
