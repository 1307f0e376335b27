package ledger

import (
	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// skip notes that a schedule was due and made no task.
func (s *State) skip(o *Outcome, sc *wire.Schedule, why string) {
	sc.Skipped++
	noteSkip(s, sc, why)
	if s.features >= core.FeaturesJobState {
		sc.SkippedSince++
	}
	s.keepSchedule(sc)
	alerts{s}.jobDue(incident.JobOf(sc.Name, ""))
	o.Events = append(o.Events, Event{"schedule-skipped", sc.Name, why})
}

// noteSkip records in sc, the next record of a schedule, why it has just skipped or missed a run.
func noteSkip(s *State, sc *wire.Schedule, why string) {
	if s.features >= core.FeaturesSkipReasons {
		sc.SkippedNanos = s.wall
		sc.SkippedWhy = shortened(why)
	}
}
