package ledger

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// The bounds of a health report.
const (
	MaxBrokenLinks = 256
	MaxImpaired    = 256
)

// The kinds of events that a health report causes.
const (
	LinkDown       = "link-down"
	LinkUp         = "link-up"
	MemberImpaired = "member-impaired"
	MemberWorking  = "member-working"
)

// Health returns the leader's last health report, or nil if nothing is wrong.
// The caller must not modify it.
func (s *State) Health() *wire.Health { return s.health }

// setHealth replaces the health report and emits an event for each difference.
func (s *State) setHealth(o *Outcome, h *wire.Health) {
	switch {
	case s.features < core.FeaturesHealth:
		o.Verdict = refuse(core.CodeBadInput, "a health report needs feature level %d", core.FeaturesHealth)
		return
	case len(h.GetLinks()) > MaxBrokenLinks || len(h.GetMembers()) > MaxImpaired:
		o.Verdict = refuse(core.CodeBadInput, "a health report of %d links and %d members is too long", len(h.GetLinks()), len(h.GetMembers()))
		return
	}
	s.linkEvents(o, s.health.GetLinks(), h.GetLinks())
	s.memberEvents(o, s.health.GetMembers(), h.GetMembers())
	if s.health = h; len(h.GetLinks())+len(h.GetMembers()) == 0 {
		s.health = nil
	}
}

func (s *State) linkEvents(o *Outcome, before, after []*wire.BrokenLink) {
	for _, l := range before {
		if !slices.ContainsFunc(after, func(k *wire.BrokenLink) bool { return k.A == l.A && k.B == l.B }) && s.isUp(l.A) && s.isUp(l.B) {
			a, b := s.linkEnds(l)
			o.Events = append(o.Events, Event{LinkUp, a, fmt.Sprintf("the link between %s and %s is no longer reported broken", a, b)})
		}
	}
	for _, l := range after {
		text := s.LinkText(l)
		if !slices.ContainsFunc(before, func(k *wire.BrokenLink) bool { return k.A == l.A && k.B == l.B && s.LinkText(k) == text }) {
			a, _ := s.linkEnds(l)
			o.Events = append(o.Events, Event{LinkDown, a, text})
		}
	}
}

func (s *State) memberEvents(o *Outcome, before, after []*wire.Impaired) {
	for _, m := range before {
		if !slices.ContainsFunc(after, func(k *wire.Impaired) bool { return k.Node == m.Node }) && s.isUp(m.Node) {
			o.Events = append(o.Events, Event{MemberWorking, s.nameOf(core.NodeID(m.Node)), ""})
		}
	}
	for _, m := range after {
		if !slices.ContainsFunc(before, func(k *wire.Impaired) bool { return k.Node == m.Node && k.Reason == m.Reason }) {
			o.Events = append(o.Events, Event{MemberImpaired, s.nameOf(core.NodeID(m.Node)), m.Reason})
		}
	}
}

func (s *State) isUp(id uint64) bool { return s.members[core.NodeID(id)].GetState() == Up }

// linkEnds returns the names of a link's ends in alphabetical order.
func (s *State) linkEnds(l *wire.BrokenLink) (a, b string) {
	a, b = s.nameOf(core.NodeID(l.A)), s.nameOf(core.NodeID(l.B))
	return min(a, b), max(a, b)
}

// LinkText describes a broken link in one sentence.
func (s *State) LinkText(l *wire.BrokenLink) string {
	a, b := s.linkEnds(l)
	switch {
	case l.UdpOnly:
		return fmt.Sprintf("the link between %s and %s passes no UDP, so they use TCP", a, b)
	case l.Via != 0:
		return fmt.Sprintf("the link between %s and %s is down, and %s relays for them", a, b, s.nameOf(core.NodeID(l.Via)))
	}
	return fmt.Sprintf("the link between %s and %s is down, and no member relays for them", a, b)
}
