package client

import (
	"context"
	"net/http"
	"strings"
)

type staleKey struct{}

// WithStale returns a context in which a task, its output and a schedule are read from the node's own copy.
// Such a read needs no quorum, and may be out of date.
func WithStale(ctx context.Context) context.Context { return context.WithValue(ctx, staleKey{}, true) }

// markStale adds the parameter stale to a request to which WithStale applies.
func markStale(r *http.Request) {
	if r.Method != http.MethodGet || r.Context().Value(staleKey{}) == nil {
		return
	}
	if strings.HasPrefix(r.URL.Path, "/v1/tasks/") || strings.HasPrefix(r.URL.Path, "/v1/schedules/") {
		query := r.URL.Query()
		query.Set("stale", "true")
		r.URL.RawQuery = query.Encode()
	}
}
