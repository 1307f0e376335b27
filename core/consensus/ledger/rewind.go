package ledger

import (
	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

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
		sc.RewoundNanos, sc.LastNanos = sc.LastNanos, s.wall
		s.keepSchedule(sc)
		o.Events = append(o.Events, Event{Administered, sc.Name, "schedule rewound from " + core.Stamp(sc.RewoundNanos) + ": a clock was wrong"})
	}
}
