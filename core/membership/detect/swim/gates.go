package swim

import (
	"time"

	"hb/core"
	"hb/core/membership/detect"
	"hb/core/membership/member"
)

// gates keep a node from judging others when the fault may be its own: nearly
// all false accusations come from members that are slow or deaf themselves
// (Lifeguard §II).
type gates struct {
	heard    core.Instant // when anybody was last heard
	answered core.Instant // when anybody last answered a ping or a ping-req
	reached  core.Instant // the same, but it is never moved to give others time
	since    core.Instant // when isolation began; 0: not isolated
	back     core.Instant // when this node last started, or ended a pause or isolation
	pause    detect.PauseWatch

	deserted func() bool // see detect.Options
}

func (g *gates) frozen() bool { return g.since != 0 }

// afterPause is the pause gate. It postpones every deadline if this process has stood still.
func (s *swim) afterPause(now core.Instant) {
	gap := s.gates.pause.Pause(now, s.load.Slack())
	if gap == 0 {
		return
	}
	s.checkup.passed, s.gates.back = 0, now
	s.next = s.next.Add(gap)
	for _, p := range s.probes {
		p.ask, p.end, p.tainted = p.ask.Add(gap), p.end.Add(gap), true
	}
	s.relay.Postpone(gap)
	for _, p := range s.peers { // each on its own: the order does not matter
		if p.heard != 0 {
			p.heard = p.heard.Add(gap)
		}
	}
	s.postpone(now, gap)
	s.gates.heard = s.gates.heard.Add(gap)
	s.gates.answered = s.gates.answered.Add(gap)
	if s.gates.frozen() {
		s.gates.since = s.gates.since.Add(gap)
	}
}

// watchIsolation is the isolation gate. Every member should be heard from
// twice a period on average, so one that has heard nobody for two periods has
// lost its own link, not all the others. With one other member that cannot be
// told apart, and the gate stays open.
func (s *swim) watchIsolation(now core.Instant) {
	if s.table.Living() <= 2 || s.without.Has(detect.IsolationGate) {
		s.thaw(now)
		return
	}
	if s.gates.deserted != nil && s.gates.deserted() {
		if s.gates.frozen() { // nobody shares the probing, so a round would take minutes
			s.table.Each(func(row member.Row) bool {
				s.doubted(now, row.ID)
				return true
			})
		}
		s.thaw(now)
		return
	}
	limit := min(s.gates.heard.Add(s.periods(2)), s.muteAt())
	if !s.gates.frozen() && now >= limit {
		s.gates.since = limit
	}
}

// mutePeriods is how long a node may get no answer before it counts as isolated, although it
// hears others. Several probes and many pings of a checkup have failed by then.
const mutePeriods = 6

// muteAt returns when this node must assume that its packets reach nobody.
func (s *swim) muteAt() core.Instant { return s.gates.answered.Add(s.periods(mutePeriods)) }

// unheardPeriods is how long a node may get no answer before it doubts that its accusations have reached anybody.
const unheardPeriods = 2

// discountUnheard restarts the suspicions that only this node holds, if it has been without an answer
// since they began. The accused cannot have learnt of them, and needs its whole time to refute.
func (s *swim) discountUnheard(now core.Instant) {
	if now.Sub(s.gates.reached) < s.periods(unheardPeriods) || s.without.Has(detect.SilenceGate) {
		return
	}
	for _, c := range s.suspicions {
		if c.isOnlyOf(s.self) && c.begun >= s.gates.reached {
			c.begun = now
		}
	}
}

// deafSince reports whether the isolation gate applies, and nobody was heard after an instant.
func (s *swim) deafSince(at core.Instant) bool {
	deserted := s.gates.deserted != nil && s.gates.deserted()
	return s.gates.heard <= at && s.table.Living() > 2 && !deserted && !s.without.Has(detect.IsolationGate)
}

// repeatUnheardPings pings once more the targets of probes during which this node has heard nobody until now,
// and which would not ask again. Its link may have been down for all their pings, and too briefly for isolation.
func (s *swim) repeatUnheardPings() {
	for _, p := range s.probes {
		if p.ask == core.Never && s.deafSince(p.sent) {
			s.pingAgain(p)
		}
	}
}

// thaw ends isolation. Suspicions go on from where they stood. Probes begin again, because their
// pings were lost through no fault of the targets.
func (s *swim) thaw(now core.Instant) {
	if s.gates.frozen() {
		s.postpone(now, now.Sub(s.gates.since))
		s.gates.since, s.gates.back = 0, now
		s.restartProbes(now, now)
	}
}

// postpone moves the verdicts of all suspicions. One that began within the gap begins now.
func (s *swim) postpone(now core.Instant, gap time.Duration) {
	for _, c := range s.suspicions {
		c.begun = min(c.begun.Add(gap), now)
		if c.turn != core.Never {
			c.turn = c.turn.Add(gap)
		}
		if c.again != 0 {
			c.again = c.again.Add(gap)
		}
	}
}
