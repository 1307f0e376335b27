package control

import (
	"context"
	"net/http"

	"hb/core/node"
	"hb/core/node/tasks"
)

// staleKey marks the context of a request with ?stale=true.
type staleKey struct{}

// takesStale reports whether a route reads its tasks and schedules without a quorum if it has ?stale=true.
func takesStale(pattern string) bool {
	switch pattern {
	case "GET /v1/tasks/{id}", "GET /v1/tasks/{id}/output", "GET /v1/tasks/{id}/ended", "GET /v1/tasks/{id}/changes", "GET /v1/schedules/{name}":
		return true
	}
	return false
}

// withStale records the parameter stale in the context of each request.
func withStale(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		stale, err := yesNo(r, "stale")
		if err != nil {
			refuse(w, err)
			return
		}
		if stale {
			r = r.WithContext(context.WithValue(r.Context(), staleKey{}, true))
		}
		next.ServeHTTP(w, r)
	})
}

// staleIfAsked returns q as a stale read if the request has ?stale=true. One response takes several reads, and
// would fail without a quorum unless all of them are stale.
func staleIfAsked(ctx context.Context, q node.Request) node.Request {
	if ctx.Value(staleKey{}) == nil {
		return q
	}
	switch q := q.(type) {
	case tasks.Get:
		q.Stale = true
		return q
	case tasks.FollowOutput:
		q.Stale = true
		return q
	case tasks.ListEnded:
		q.Stale = true
		return q
	case tasks.ListSchedules:
		q.Stale = true
		return q
	}
	return q
}
