package cluster

import (
	"context"
	"slices"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// pastEvents returns the events that the node has of a span, sorted by time, and advances q past
// them. The node sends them in the order in which it has learnt of them, which differs after it
// was cut off or restarted.
func pastEvents(ctx context.Context, cl *client.Client, q *client.EventQuery, span call.TimeSpan, brief bool) (past []api.Event, err error) {
	once := *q
	once.Follow = false
	err = cl.Events(ctx, once, func(e *api.Event, at client.Place) error {
		if q.Since, q.After = e.Cursor, at; span.Contains(e) {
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
