package ledger

import (
	"hb/core"
	"hb/core/wire"
)

// Pause keeps tasks from starting and schedules from firing until an Unpause. It is for a
// ledger that begins a new epoch. It raises the feature level, because an older leader
// would not obey.
func (s *State) Pause() {
	s.paused = true
	s.raiseTo(core.FeaturesPause)
}

// PauseFully is like Pause, but also raises the feature level to that from which events start
// no tasks in a pause.
func (s *State) PauseFully() {
	s.Pause()
	s.raiseTo(core.FeaturesFullPause)
}

// Paused reports whether the cluster is paused.
func (s *State) Paused() bool { return s.paused }

// holdsEvents reports whether the pause keeps events from starting the tasks of schedules.
func (s *State) holdsEvents() bool { return s.paused && s.features >= core.FeaturesFullPause }

// whilePaused refuses the commands that would start work in a paused cluster. A new task is
// refused, too, so that nobody waits for it without knowing why.
func (s *State) whilePaused(c *wire.Command) *wire.Verdict {
	if !s.paused || c.GetSubmit() == nil && c.GetAssign() == nil && c.GetFire() == nil {
		return nil
	}
	v := refuse(core.CodeNo, "the cluster starts no tasks: it is paused since it was restored or recovered")
	v.Hint = "hb resume --cluster lets tasks and schedules run"
	return v
}

// unpause ends the pause, if there is one.
func (s *State) unpause(o *Outcome) {
	if s.paused {
		s.paused = false
		o.Events = append(o.Events, Event{Administered, s.name, "tasks and schedules resumed"})
	}
}
