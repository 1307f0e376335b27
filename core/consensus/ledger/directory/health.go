package directory

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// The limits of a health report.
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
func (v *View) Health() *wire.Health { return v.health }

// Unfit returns the members that are impaired or offer no slots, according to Health.
func (v *View) Unfit() []uint64 {
	ids := slices.Clone(v.health.GetNoSlots())
	for _, m := range v.health.GetMembers() {
		ids = append(ids, m.Node)
	}
	return ids
}

// SetHealth replaces the health report, and returns an event for each difference.
func (t *Table) SetHealth(x subject.Context, h *wire.Health) ([]subject.Event, *wire.Verdict) {
	links := h.GetLinks()
	members := h.GetMembers()
	switch {
	case x.Features < core.FeaturesHealth:
		return nil, subject.Refuse(core.CodeBadInput, "a health report needs feature level %d", core.FeaturesHealth)
	case len(links) > MaxBrokenLinks || max(len(members), len(h.GetNoSlots())) > MaxImpaired:
		return nil, subject.Refuse(core.CodeBadInput, "a health report of %d links and %d members is too long", len(links), len(members))
	}
	events := append(t.linkEvents(t.health.GetLinks(), links), t.memberEvents(t.health.GetMembers(), members)...)
	t.health = h
	if len(links)+len(members)+len(h.GetNoSlots()) == 0 {
		t.health = nil
	}
	return events, nil
}

func (v *View) linkEvents(before, after []*wire.BrokenLink) []subject.Event {
	var events []subject.Event
	for _, l := range before {
		// A link also leaves the report when one of its ends goes down, and that is no recovery.
		endsAreUp := v.isUp(l.A) && v.isUp(l.B)
		stillBroken := slices.ContainsFunc(after, func(other *wire.BrokenLink) bool { return sameEnds(l, other) })
		if endsAreUp && !stillBroken {
			a, b := v.namesOfEnds(l)
			text := fmt.Sprintf("the link between %s and %s is no longer reported broken", a, b)
			events = append(events, subject.Event{Kind: LinkUp, Subject: a, Detail: text})
		}
	}
	for _, l := range after {
		text := v.LinkText(l)
		reported := slices.ContainsFunc(before, func(other *wire.BrokenLink) bool { return sameEnds(l, other) && v.LinkText(other) == text })
		if !reported {
			a, _ := v.namesOfEnds(l)
			events = append(events, subject.Event{Kind: LinkDown, Subject: a, Detail: text})
		}
	}
	return events
}

func (v *View) memberEvents(before, after []*wire.Impaired) []subject.Event {
	var events []subject.Event
	for _, m := range before {
		stillImpaired := slices.ContainsFunc(after, func(other *wire.Impaired) bool { return other.Node == m.Node })
		if v.isUp(m.Node) && !stillImpaired {
			events = append(events, subject.Event{Kind: MemberWorking, Subject: v.NameOf(core.NodeID(m.Node))})
		}
	}
	for _, m := range after {
		reported := slices.ContainsFunc(before, func(other *wire.Impaired) bool { return other.Node == m.Node && other.Reason == m.Reason })
		if !reported {
			events = append(events, subject.Event{Kind: MemberImpaired, Subject: v.NameOf(core.NodeID(m.Node)), Detail: m.Reason})
		}
	}
	return events
}

// LinkText describes a broken link in one sentence.
func (v *View) LinkText(l *wire.BrokenLink) string {
	a, b := v.namesOfEnds(l)
	switch {
	case l.UdpOnly:
		return fmt.Sprintf("the link between %s and %s passes no UDP, so they use TCP", a, b)
	case l.Via != 0:
		return fmt.Sprintf("the link between %s and %s is down, and %s relays for them", a, b, v.NameOf(core.NodeID(l.Via)))
	}
	return fmt.Sprintf("the link between %s and %s is down, and no member relays for them", a, b)
}

// namesOfEnds returns the names of a link's ends in alphabetical order.
func (v *View) namesOfEnds(l *wire.BrokenLink) (first, second string) {
	a := v.NameOf(core.NodeID(l.A))
	b := v.NameOf(core.NodeID(l.B))
	return min(a, b), max(a, b)
}

func sameEnds(a, b *wire.BrokenLink) bool { return a.A == b.A && a.B == b.B }

func (v *View) isUp(id uint64) bool { return v.rows[core.NodeID(id)].GetState() == Up }
