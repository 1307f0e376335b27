package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"hb/commands/doctor/judge"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

const (
	// storyLength is how far the timeline reaches back.
	storyLength = 24 * time.Hour
	// storyEvents is how many events the page lists.
	storyEvents = 200
	// linksNamed is how many broken links are described.
	linksNamed = 5
)

// Story is what has happened in the cluster.
type Story struct {
	Now    time.Time  `json:"now"`
	Lanes  []Lane     `json:"lanes"`
	Events []EventRow `json:"events"` // newest first
}

// EventRow is an event in a list.
type EventRow struct {
	api.Event
	Alarming bool `json:"alarming"`
}

// story returns the timeline of the last day, and the newest events.
func (p *source) story(ctx context.Context, _ *http.Request) (any, error) {
	var all []api.Event
	err := p.client.Events(ctx, client.EventQuery{Since: "0", Kinds: render.StoredEventKinds()}, func(e *api.Event, _ client.Place) error {
		all = append(all, *e)
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	now := time.Now()
	out := Story{Now: now, Lanes: timeline(all, now.Add(-storyLength)), Events: []EventRow{}}
	brief := render.Brief(all)
	for _, e := range slices.Backward(brief[max(0, len(brief)-storyEvents):]) {
		row := EventRow{Event: e, Alarming: alarming(&e)}
		row.Detail = render.EventDetail(&e)
		out.Events = append(out.Events, row)
	}
	return out, nil
}

// alarming reports whether an event describes a failure.
func alarming(e *api.Event) bool {
	if e.Kind == "agreed-down" { // several may have been folded into one
		planned := []string{"shutdown", "restart", "left", "forgotten"}
		return !slices.ContainsFunc(planned, func(reason string) bool { return strings.HasSuffix(e.Detail, reason) })
	}
	_, state, _ := change(e)
	return state == "bad" || state == "warn"
}

// clusterProblems adds what only the page reports to what hb doctor finds. A dead voter is as
// bad as no leader when the next failure would stop the cluster.
func clusterProblems(found []judge.Finding, s *api.Status, members []api.Member) []judge.Finding {
	deadVoter := slices.ContainsFunc(members, func(m api.Member) bool {
		return m.Status == "dead" && slices.ContainsFunc(s.Voters, func(v api.Named) bool { return v.ID != nil && *v.ID == m.ID })
	})
	for i := range found {
		if found[i].ID == "member-dead" && deadVoter && s.VotersToSpare(members) <= 0 {
			found[i].Severity = judge.Bad
		}
	}
	if len(s.Links) > 0 {
		var texts []string
		for _, l := range s.Links[:min(len(s.Links), linksNamed)] {
			texts = append(texts, l.Text)
		}
		if more := len(s.Links) - len(texts); more > 0 {
			texts = append(texts, fmt.Sprintf("hb status names %d more", more))
		}
		found = append(found, judge.Finding{
			ID: "links", Severity: judge.Warn, What: render.Plural(len(s.Links), "broken link"), Why: strings.Join(texts, "; "),
			Remedy: []string{"hb probe --mesh shows which members reach each other; hb doctor on both ends says why"},
		})
	}
	for _, m := range s.Impaired {
		found = append(found, judge.Finding{
			ID: "impaired " + m.ID, Severity: judge.Warn, What: m.Name + " gets no tasks", Why: "it " + m.Reason, Remedy: []string{"hb doctor on that machine"},
		})
	}
	return found
}

// vacantLocks reports the locks that are listed although nobody holds them.
func vacantLocks(locks []api.LockRecord) (found []judge.Finding) {
	for _, l := range locks {
		if !slices.ContainsFunc(l.Sessions, func(s api.LockSession) bool { return s.Held }) {
			found = append(found, judge.Finding{
				ID: "lock " + l.Name, Severity: judge.Bad, What: "nobody holds the lock " + l.Name, Why: "its service runs nowhere",
				Remedy: []string{"hb lock --list shows who waits, and who is ready"},
			})
		}
	}
	return found
}
