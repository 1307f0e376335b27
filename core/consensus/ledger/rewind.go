package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// maxEarlierRewinds is how many rewinds a schedule remembers besides its last one.
const maxEarlierRewinds = 8

// rewind lets a schedule go on from now whose last time lies in the future, because a
// leader's clock was ahead. A time that has made its task makes no second one as long as
// the task's record is kept.
func (s *State) rewind(o *Outcome, c *wire.Fire) {
	sc := s.knownSchedule(o, c.Name)
	switch {
	case sc == nil:
	case s.features < core.FeaturesRewind || c.Order != sc.Order || sc.LastNanos <= s.wall:
		o.Verdict = refuse(core.CodeNo, "schedule %q is not ahead of the clock", sc.Name)
	default:
		sc = proto.CloneOf(sc)
		if s.features >= core.FeaturesRewindAgain {
			sc.EarlierRewinds = rewindsAfter(sc, sc.LastNanos)
		}
		sc.RewoundNanos, sc.LastNanos = sc.LastNanos, s.wall
		s.keepSchedule(sc)
		o.Events = append(o.Events, Event{Administered, sc.Name, "schedule rewound from " + core.Stamp(sc.RewoundNanos) + ": a clock was wrong"})
	}
}

// inheritRewinds gives the new definition of a schedule the rewinds of the old one. A new definition
// begins at the present time, which is one more rewind if the old one was ahead of the clock.
func inheritRewinds(sc, old *wire.Schedule) {
	if old.LastNanos > sc.LastNanos {
		sc.RewoundNanos, sc.EarlierRewinds = old.LastNanos, rewindsAfter(old, old.LastNanos)
		return
	}
	sc.RewoundNanos, sc.EarlierRewinds = old.RewoundNanos, old.EarlierRewinds
}

// rewinds returns the times from which a schedule was rewound, highest first.
func rewinds(sc *wire.Schedule) []int64 {
	return append(slices.Clip(sc.EarlierRewinds), sc.RewoundNanos)
}

// rewindsAfter returns the highest of a schedule's rewinds that are later than t.
func rewindsAfter(sc *wire.Schedule, t int64) []int64 {
	var later []int64
	for _, from := range rewinds(sc) {
		if from > t && len(later) < maxEarlierRewinds {
			later = append(later, from)
		}
	}
	return later
}

// mayHaveRun reports whether a schedule had already passed the time at before it was rewound.
func mayHaveRun(sc *wire.Schedule, at int64) bool {
	return rewinds(sc)[0] >= at
}

// RewoundBefore returns the latest time, up to wall, from which a schedule was rewound, or 0.
func RewoundBefore(sc *wire.Schedule, wall int64) int64 {
	for _, from := range rewinds(sc) {
		if from <= wall {
			return from
		}
	}
	return 0
}
