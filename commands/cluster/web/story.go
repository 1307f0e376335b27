package web

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

const (
	// storyLength is how far the timeline reaches back.
	storyLength = 24 * time.Hour
	// storyEvents is how many events the page lists.
	storyEvents = 200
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
	locks, err := p.client.Locks(ctx)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	now := time.Now()
	out := Story{Now: now, Lanes: timeline(all, locks.Locks, now.Add(-storyLength)), Events: []EventRow{}}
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
