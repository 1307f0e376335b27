package swim

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/membership/detect"
	"hb/core/membership/member"
	"hb/core/wire"
)

const (
	// observers is how many members verify a suspicion at once. If too few of
	// them have found the same after waveAfter periods, since they have failed,
	// too, or their word was lost, the next three on the ring do, for waves in all.
	observers = 3
	waveAfter = 1.25
	waves     = 4
	// refusalsEnough is how many members must have been refused by a member's
	// host before it is dead without further waiting. One member's word, or a
	// forged ICMP message, is never enough.
	refusalsEnough = 2
	// corroboration is how many members must have found out by themselves that
	// a member does not answer before it may be called dead, and seekPeriods how
	// often one looks for the second, in periods.
	corroboration = 2
	seekPeriods   = 3
)

// verify probes a suspected member out of turn if it is this node's turn to do
// so, and its word may still make a difference.
func (s *swim) verify(now core.Instant, c *suspicion) {
	if now < c.turn {
		return
	}
	c.turn = core.Never
	if len(c.accusers) <= c.enough && !slices.Contains(c.accusers, s.self) && s.probeOf(c.row.ID) == nil {
		s.probe(now, c.row)
	}
}

// lookAgain probes a member that refuted once more, if this node had found it silent
// or was about to find out. That it could refute says that something reaches it, not
// that most does: where most is lost, several find so now, instead of the two that
// watch it anyway when their turn comes. A member that is well answers, and that is
// that.
func (s *swim) lookAgain(now core.Instant, row member.Row, c *suspicion) {
	if c == nil || s.without.Has(detect.SecondLook) {
		return
	}
	if s.probeOf(row.ID) != nil || slices.Contains(c.accusers, s.self) {
		s.dropProbe(row.ID)
		s.probe(now, row)
	}
}

// turn is when this node verifies a suspicion. The first three members alive
// after the subject on a ring of hashed IDs, the first accuser left out, are its
// observers and do so at once; the others follow by threes. Everybody computes
// the same ring, so no message is needed to choose them.
func (s *swim) turn(now core.Instant, subject member.Row) core.Instant {
	if s.without.Has(detect.Verification) || subject.Accuser == s.self {
		return core.Never
	}
	at := member.Place(subject.ID)
	own := member.Place(s.self) - at
	between := 0
	s.table.Each(func(r member.Row) bool {
		if r.ID != subject.ID && r.ID != s.self && r.ID != subject.Accuser && r.Status == core.Alive &&
			cmp.Less(member.Place(r.ID)-at, own) {
			between++
		}
		return between < waves*observers
	})
	if between >= waves*observers {
		return core.Never
	}
	return now.Add(s.periods(float64(between/observers) * waveAfter))
}

// refused takes a refusal by a living member's host. The first in a probe may
// be an old packet's, or a forgery, so the ping is repeated; the second is
// believed, and makes this node an accuser who need not wait.
func (s *swim) refused(now core.Instant, id core.NodeID) {
	if s.without.Has(detect.Refusal) {
		return
	}
	s.out = append(s.out, s.relay.Refused(id)...)
	row, known := s.table.Get(id)
	if !known || !row.Living() || id == s.self || s.peer(id).firewalled {
		return
	}
	p := s.probeOf(id)
	if p == nil {
		s.probe(now, row).refusals = 1
		return
	}
	if p.refusals++; p.refusals == 1 {
		s.pingAgain(p)
		return
	}
	if c := s.suspicionOf(id); c == nil || !slices.Contains(c.refusers, s.self) {
		s.accuse(row, core.Suspect, wire.ReasonRefused)
	}
	s.dropProbe(id)
}

// distrustRefusals notes a member that has refuted what this node concluded from its host's
// refusals. They come from a firewall, then. To believe them again would accuse the member
// as fast as it can refute. The suspicion c is nil if the member was dead.
func (s *swim) distrustRefusals(now core.Instant, change member.Change, c *suspicion) {
	before, after := change.Before, change.After
	sameProcess := after.Instance == before.Instance && after.Addr == before.Addr
	// A node that has missed a refutation may learn the newer incarnation from the next accusation.
	refuted := sameProcess && after.Incarnation > before.Incarnation && after.Status == core.Alive
	refused := before.Accuser == s.self && before.Why == wire.ReasonRefused || c != nil && slices.Contains(c.refusers, s.self)
	if !refuted || !refused {
		return
	}
	if s.gates.back != 0 && now.Sub(s.gates.back) < s.period {
		s.gates.back = 0 // the refutation may be an old one that this node has missed; the next is not
		return
	}
	s.peer(after.ID).firewalled = true
	if s.probeOf(after.ID) == nil {
		s.probe(now, after) // its ack would show that the firewall is open again
	}
}

// weighRefusals ends the waiting once as many members were refused as it takes:
// two, or one where this node has heard no other that could have been.
func (s *swim) weighRefusals(now core.Instant, c *suspicion) {
	if len(c.refusers) == 0 || c.refused != 0 {
		return
	}
	if len(c.refusers) >= refusalsEnough || !s.hearsOther(now, c.row.ID) {
		c.refused = now
	}
}

// hearsOther says whether this node hears anybody but a suspect: somebody who
// could have found out the same.
func (s *swim) hearsOther(now core.Instant, suspect core.NodeID) bool {
	for id, p := range s.peers { // any will do: the order does not matter
		if id != suspect && p.heard != 0 && now.Sub(p.heard) <= s.periods(3) {
			return true
		}
	}
	return false
}

// corroborated says whether enough members found out for themselves that a
// suspect does not answer: two, as long as there is a second. So a node whose
// own link is bad, but not so bad that it hears nobody, gets nobody killed.
func (s *swim) corroborated(now core.Instant, c *suspicion) bool {
	return len(c.accusers) >= corroboration || s.without.Has(detect.Corroboration) || !s.hearsOther(now, c.row.ID)
}

// awaitCorroboration reports a suspect as unreachable, and puts its verdict off.
func (s *swim) awaitCorroboration(now core.Instant, c *suspicion) {
	c.again = now.Add(s.periods(seekPeriods))
	if !c.unreachable {
		c.unreachable = true
		s.out = append(s.out, detect.Unreachable{ID: c.row.ID})
	}
}

// nextRepeat returns when this node repeats its accusation: once a period, while it is the
// only accuser that it knows of. Two members whose accusations were both lost would
// otherwise wait for each other.
func (s *swim) nextRepeat(c *suspicion) core.Instant {
	if !c.isOnlyOf(s.self) || s.gates.frozen() || s.table.Living() <= corroboration || s.without.Has(detect.Corroboration) {
		return core.Never
	}
	return c.said.Add(s.periods(1))
}

// repeat spreads this node's accusation again, if that is due.
func (s *swim) repeat(now core.Instant, c *suspicion) {
	if now < s.nextRepeat(c) {
		return
	}
	c.said = now
	why := wire.ReasonSilent
	if slices.Contains(c.refusers, s.self) {
		why = wire.ReasonRefused
	}
	s.out = append(s.out, detect.Repeat{Evidence: s.accusation(c.row, core.Suspect, why)})
}

// doubted looks at a member out of turn, because somebody has a reason to. That
// many are looked at together then says nothing of this node's own health, nor
// is there time to be as patient as that may ask for.
func (s *swim) doubted(now core.Instant, id core.NodeID) {
	if p := s.probeNow(now, id); p != nil {
		p.prompted, p.ask, p.end = true, now.Add(s.directTimeout(id)+s.directSlack()), now.Add(s.periods(1))
	}
}
