package ledger

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// checkScheduleRights refuses a command about a schedule unless its user may give it.
func (s *State) checkScheduleRights(c *wire.Command) *wire.Verdict {
	return cmp.Or(s.judgeScheduleOwner(c), s.judgeClosed(c), provenance{s}.judgeKeys(c, c.GetSetSchedule().GetSchedule().GetSpec()))
}

// applyFire carries out a Fire. The leader also uses that command, without a task, to report that a
// schedule is overdue, lies in the future, or has missed a run.
func (s *State) applyFire(o *Outcome, c *wire.Fire) {
	switch {
	case len(c.GetTask()) > 0:
		s.fire(o, c)
	case c.GetOverdue() && s.features >= core.FeaturesJobState:
		s.markOverdue(o, c)
	case c.GetRewind():
		s.rewind(o, c)
	case c.GetMissed():
		s.markMissed(o, c)
	default:
		s.fire(o, c)
	}
}

// withOrphansCancelled calls apply for a command that may remove or replace schedules. It ends the delayed
// runs of removed schedules, the queued retries of removed or replaced commands, and the waits for former machines.
func (s *State) withOrphansCancelled(o *Outcome, apply func(*State, *Outcome)) {
	orphans := Runs{s}.orphanedBy(o.Command) // first, because it needs the schedules
	runs := Runs{s}.changedBy(o.Command)
	apply(s, o)
	if o.Verdict != nil {
		return
	}
	Runs{s}.cancelOrphans(o, orphans)
	for _, run := range runs {
		Runs{s}.endRetries(o, run)
	}
	// A schedule that is added anew also takes over the runs that its owner has left under its name.
	for _, run := range append(runs, Runs{s}.changedBy(o.Command)...) {
		Outages{s}.freeSchedule(o, run)
	}
}

// removeSchedule carries out a DropSchedule.
func removeSchedule(s *State, o *Outcome) {
	if o.Verdict = s.checkScheduleRights(o.Command); o.Verdict != nil {
		return
	}
	name := o.Command.GetDropSchedule().GetName()
	if s.knownSchedule(o, name) == nil {
		return
	}
	i, _ := s.findSchedule(name)
	jobs{s}.removed(o, s.schedules[i])
	s.schedules = slices.Delete(s.schedules, i, i+1)
}

// applyRelease carries out a Release, with which the leader says that time has passed.
func applyRelease(s *State, o *Outcome, c *wire.Release) {
	if c.GetOutages() {
		Outages{s}.review(o, c.Unfit)
		return
	}
	s.release(o)
	alerts{s}.repeatDue(o)
}
