package control

import (
	"context"
	"net/http"
	"strings"

	"hb/core"
	"hb/core/api"
	"hb/core/wire"
)

// Deferrer is a Files that can copy the files of a task while it runs.
type Deferrer interface {
	// CopyLater begins the copies that Share has deferred. It does not wait for them.
	CopyLater(task core.TaskID, spec *wire.Spec)
	// Follow records a request of the caller that has deferred the copies of a task, until end is called.
	Follow(task string) (end func())
}

type deferKey struct{}

// DefersCopies reports whether Files.Share may return before other members have large files.
func DefersCopies(ctx context.Context) bool { return ctx.Value(deferKey{}) != nil }

// WithDeferredCopies returns a context for which DefersCopies reports true.
func WithDeferredCopies(ctx context.Context) context.Context {
	return context.WithValue(ctx, deferKey{}, true)
}

// deferring returns a handler that obeys api.DeferHeader, if the route of the pattern takes it.
func (s server) deferring(pattern string, inner http.Handler) http.Handler {
	submits := pattern == "POST /v1/tasks" || pattern == "POST /v1/tasks/{id}/retry"
	follows := strings.HasPrefix(pattern, "GET /v1/tasks/{id}")
	d, ok := s.backend.(Deferrer)
	if !ok || !submits && !follows {
		return inner
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get(api.DeferHeader) == "":
		case submits:
			r = r.WithContext(WithDeferredCopies(r.Context()))
		default:
			task, _, _ := strings.Cut(r.PathValue("id"), ".")
			defer d.Follow(task)()
		}
		inner.ServeHTTP(w, r)
	})
}

// copyLater begins the deferred copies of a task that was submitted. If the submit has failed although the
// task is in the log, the members repair the copies like any that are missing.
func (s server) copyLater(shared Shared, task core.TaskID, spec *wire.Spec) {
	if d, ok := s.backend.(Deferrer); ok && shared.Deferred {
		d.CopyLater(task, spec)
	}
}
