package commands

import (
	"context"
	"slices"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// holds reports whether an event belongs to a span. A gap does if some of the missing events may.
func (s timeSpan) holds(e *api.Event) bool {
	begins := e.Time
	if e.Kind == "gap" {
		if begins = (time.Time{}); e.MissingSince != nil {
			begins = *e.MissingSince
		}
	}
	return !e.Time.Before(s.since) && (s.until.IsZero() || !begins.After(s.until))
}

// pastEvents returns the events that the node has of a span, sorted by time, and advances q past
// them. The node sends them in the order in which it has learnt of them, which differs after it
// was cut off or restarted.
func pastEvents(ctx context.Context, cl *client.Client, q *client.EventQuery, span timeSpan, brief bool) (past []api.Event, err error) {
	once := *q
	once.Follow = false
	err = cl.Events(ctx, once, func(e *api.Event, at client.Place) error {
		if q.Since, q.After = e.Cursor, at; span.holds(e) {
			past = append(past, *e)
		}
		return nil
	})
	slices.SortStableFunc(past, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	if brief {
		past = render.Brief(past)
	}
	return past, err
}
