package web

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hb/core/api"
)

const (
	// lanesEach is how many members, locks and schedules get a lane of their own. The others of
	// their kind share one.
	lanesEach = 4
	// spansEach is how many spans a lane has at most: the newest.
	spansEach = 300
)

// A Lane is a row of the timeline.
type Lane struct {
	Name  string `json:"name"`
	Spans []Span `json:"spans"`
}

// A Span is a time in which something was in one state.
type Span struct {
	From  time.Time  `json:"from"`
	To    *time.Time `json:"to"`    // null: it goes on
	State string     `json:"state"` // well (nothing happened), ok, off (on purpose), warn, bad
	Text  string     `json:"text"`
}

// A track is something that is in one state at a time. A lane may show several.
type track struct{ kind, name, aspect string }

// change returns the track whose state an event changes, and the new state; an empty state ends
// the span. It returns a zero track for other events.
func change(e *api.Event) (t track, state, text string) {
	switch e.Kind {
	case "leader":
		return track{kind: "leader"}, "ok", e.Subject
	case "health":
		if e.Detail == "no-quorum" || e.Detail == "isolated" {
			state = "bad"
		}
		return track{kind: "leader", aspect: "quorum"}, state, e.Detail
	case "agreed-up":
		return track{"member", e.Subject, ""}, "", ""
	case "agreed-down":
		switch e.Detail {
		case "left", "forgotten":
		case "shutdown", "restart":
			state = "off"
		default:
			state = "bad"
		}
		return track{"member", e.Subject, ""}, state, e.Subject + ": " + e.Detail
	case "member-unreachable":
		return track{"member", e.Subject, "reach"}, "warn", e.Subject + ": unreachable"
	case "member-dead": // without a majority there is no agreed-down
		return track{"member", e.Subject, "reach"}, "bad", e.Subject + ": dead"
	case "member-alive", "member-left":
		return track{"member", e.Subject, "reach"}, "", ""
	case "member-impaired":
		return track{"member", e.Subject, "work"}, "warn", e.Subject + " " + e.Detail
	case "member-working":
		return track{"member", e.Subject, "work"}, "", ""
	case "drained":
		return track{"member", e.Subject, "drain"}, "off", e.Subject + ": drained"
	case "resumed":
		return track{"member", e.Subject, "drain"}, "", ""
	case "link-down":
		return track{kind: "links", aspect: linkEnds(e)}, "warn", e.Detail
	case "link-up":
		return track{kind: "links", aspect: linkEnds(e)}, "", ""
	case "lock-acquired":
		return track{"lock", e.Subject, ""}, "ok", strings.TrimPrefix(e.Detail, "on ")
	case "lock-released":
		return track{"lock", e.Subject, ""}, "", ""
	case "lock-lost", "lock-blocked":
		return track{"lock", e.Subject, ""}, "bad", e.Detail
	case "schedule-failed", "schedule-overdue":
		reason, _, _ := strings.Cut(e.Detail, ", task ")
		return track{"schedule", e.Subject, ""}, "bad", reason
	case "schedule-recovered", "schedule-removed":
		return track{"schedule", e.Subject, ""}, "", ""
	case "admin":
		if strings.HasPrefix(e.Detail, "schedule removed") {
			return track{"schedule", e.Subject, ""}, "", ""
		}
	}
	return track{}, "", ""
}

// hasLeft reports whether an event says that its subject is no member any more.
func hasLeft(e *api.Event) bool {
	return e.Kind == "agreed-down" && (e.Detail == "left" || e.Detail == "forgotten")
}

// linkEnds returns the members of the link that an event is about, as "A and B".
func linkEnds(e *api.Event) string {
	_, ends, _ := strings.Cut(e.Detail, "between ")
	words := strings.Fields(ends)
	return strings.Join(words[:min(3, len(words))], " ")
}

// timeline returns the lanes of the time after from. The events are sorted by time; those before
// from tell the states at its beginning. locks are the present locks.
func timeline(events []api.Event, locks []api.LockRecord, from time.Time) []Lane {
	spans := map[string]map[string][]*Span{} // by kind and name
	open := map[track]*Span{}
	add := func(t track, s *Span) {
		if spans[t.kind] == nil {
			spans[t.kind] = map[string][]*Span{}
		}
		spans[t.kind][t.name] = append(spans[t.kind][t.name], s)
	}
	end := func(t track, at time.Time) {
		if s := open[t]; s != nil {
			s.To = &at
			delete(open, t)
		}
	}
	for i := range events {
		e := &events[i]
		if e.Kind == "gap" {
			add(track{kind: "unknown"}, &Span{From: *cmp.Or(e.MissingSince, &from), To: &e.Time, State: "off", Text: e.Detail})
			for t := range open { // each on its own
				if t.kind != "leader" { // its end may be among what is missing
					end(t, e.Time)
				}
			}
		}
		t, state, text := change(e)
		if e.Kind == "agreed-up" || e.Kind == "agreed-down" {
			end(track{"member", e.Subject, "reach"}, e.Time)
		}
		if hasLeft(e) { // no event will end its other states
			for other := range open {
				if other.kind == "member" && other.name == e.Subject {
					end(other, e.Time)
				}
			}
		}
		// Only services cause events when they take a lock. The loss of any other lock is a moment,
		// because the next waiter has it at once.
		if e.Kind == "lock-lost" && open[t] == nil {
			add(t, &Span{From: e.Time, To: &e.Time, State: state, Text: text})
			continue
		}
		if t.aspect == "reach" && open[track{"member", t.name, ""}] != nil {
			continue // the log has said why
		}
		if s := open[t]; t.kind == "" || s != nil && s.State == state && s.Text == text {
			continue
		}
		if end(t, e.Time); state != "" {
			open[t] = &Span{From: e.Time, State: state, Text: text}
			add(t, open[t])
		}
	}
	for _, l := range locks { // a waiter that is no service may have followed a service
		t := track{kind: "lock", name: l.Name}
		lost := open[t]
		holder := l.Holder()
		if holder != nil && lost != nil && lost.State == "bad" {
			end(t, slices.MaxFunc([]time.Time{lost.From, holder.Since}, time.Time.Compare))
		}
	}
	for name, held := range spans["lock"] {
		spans["lock"][name] = withUnknown(held, spans["leader"][""])
	}
	var lanes []Lane
	for _, kind := range []string{"leader", "member", "links", "lock", "schedule", "unknown"} {
		found := lanesOf(kind, spans[kind], from)
		if len(found) == 0 && kind == "member" {
			found = []Lane{{Name: "members", Spans: []Span{{From: from, State: "well", Text: "none was down"}}}}
		}
		lanes = append(lanes, found...)
	}
	return lanes
}

// withUnknown returns the spans of a lock, in which the holder is unknown whenever the leader's lane shows an outage.
func withUnknown(lock, leader []*Span) []*Span {
	outages := slices.DeleteFunc(slices.Clone(leader), func(s *Span) bool { return s.State != "bad" })
	var spans []*Span
	for _, s := range lock {
		if s.State == "ok" {
			spans = append(spans, splitAtOutages(*s, outages)...)
		} else {
			spans = append(spans, s)
		}
	}
	return spans
}

// splitAtOutages splits the span of a lock's holder at the outages that begin within it.
func splitAtOutages(held Span, outages []*Span) []*Span {
	beforeEnd := func(t time.Time) bool { return held.To == nil || t.Before(*held.To) }
	var parts []*Span
	for _, outage := range outages {
		if outage.From.Before(held.From) || !beforeEnd(outage.From) {
			continue
		}
		if outage.From.After(held.From) {
			parts = append(parts, &Span{From: held.From, To: &outage.From, State: held.State, Text: held.Text})
		}
		unknown := &Span{From: outage.From, To: held.To, State: "warn", Text: "unknown; was on " + held.Text}
		parts = append(parts, unknown)
		if outage.To == nil || !beforeEnd(*outage.To) {
			return parts
		}
		unknown.To = outage.To
		held.From = *outage.To
	}
	return append(parts, &held)
}

// lanesOf returns the lanes of one kind that have spans after from, sorted by name. Of too many,
// the least troubled share the last lane.
func lanesOf(kind string, byName map[string][]*Span, from time.Time) (lanes []Lane) {
	trouble := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		lane := Lane{Name: strings.TrimPrefix(strings.TrimSpace(kind+" "+name), "member ")}
		for _, s := range byName[name] {
			if s.To == nil || s.To.After(from) {
				lane.Spans = append(lane.Spans, *s)
				trouble[lane.Name] = max(trouble[lane.Name], slices.Index([]string{"ok", "off", "warn", "bad"}, s.State))
			}
		}
		if len(lane.Spans) > 0 {
			lanes = append(lanes, lane)
		}
	}
	slices.SortStableFunc(lanes, func(a, b Lane) int { return cmp.Compare(trouble[b.Name], trouble[a.Name]) })
	named := len(lanes)
	if len(lanes) > lanesEach+1 {
		named = lanesEach
		rest := Lane{Name: fmt.Sprintf("%d more %ss", len(lanes)-lanesEach, kind)}
		for _, lane := range lanes[lanesEach:] {
			rest.Spans = append(rest.Spans, lane.Spans...)
		}
		slices.SortStableFunc(rest.Spans, func(a, b Span) int { return a.From.Compare(b.From) })
		lanes = append(lanes[:lanesEach], rest)
	}
	slices.SortFunc(lanes[:named], func(a, b Lane) int { return cmp.Compare(a.Name, b.Name) })
	for i, lane := range lanes {
		lanes[i].Spans = lane.Spans[max(0, len(lane.Spans)-spansEach):]
	}
	return lanes
}
