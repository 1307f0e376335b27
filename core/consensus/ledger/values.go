package ledger

import (
	"google.golang.org/protobuf/proto"

	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"
)

// ValueSet is the event of a value that was set or unset, for schedules: set:KEY.
const ValueSet = "set"

// setValue sets or deletes a value, and fires the schedules that wait for it.
func (s *State) setValue(o *Outcome, c *wire.SetValue) {
	if o.By != "" {
		c.By = o.By
	}
	owns := func(by string) bool { return UserOf(by) == o.Command.User }
	if old, known := s.values.Get(c.GetKey()); known && o.Command.OwnersOnly && !owns(old.By) {
		o.Verdict = notOwner("value "+c.Key, UserOf(old.By))
		return
	}
	effect, verdict := s.values.Set(valuetable.Context{
		Context:    s.context(o),
		Generation: s.authority.DatagramKey().GetGeneration(),
		ByNonAdmin: provenance{s}.byOrdinaryUser(o.Command),
		Owns:       owns,
		Admits:     s.tierOf(o.Command.Admin, false).admits,
	}, c)
	o.Verdict = verdict
	if effect == valuetable.Unchanged {
		return
	}
	ev := Event(valuetable.EventOf(c))
	if effect == valuetable.Changed {
		o.Events = append(o.Events, ev)
	}
	o.byNonAdmin = !o.Command.Admin
	for _, sc := range s.Schedules() {
		// A confirmation is news only to the schedules with --user, which ignored the ordinary user.
		isNews := effect == valuetable.Changed || Closed(sc.Spec)
		if isNews && waitsForValue(sc, c.Key) {
			s.answerEvent(o, proto.CloneOf(sc), ev, nil)
		}
	}
	o.byNonAdmin = false
}

func waitsForValue(sc *wire.Schedule, key string) bool {
	return !sc.Paused && sc.Event == ValueSet+":"+key
}

func (s *State) valueBounds() valuetable.Bounds {
	return valuetable.Bounds{
		Applied:    s.applied,
		Generation: s.authority.DatagramKey().GetGeneration(),
		Bytes:      adminTier.ceiling(valuetable.MaxTotalBytes),
	}
}
