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

// deferIfAsked returns a request that submits a task, with deferred copies if it has api.DeferHeader.
func deferIfAsked(r *http.Request) *http.Request {
	if r.Header.Get(api.DeferHeader) == "" {
		return r
	}
	return r.WithContext(WithDeferredCopies(r.Context()))
}

// following wraps the handler of a route that reads a task. While it serves a request with api.DeferHeader,
// the task counts as followed; see Deferrer.Follow. For other routes, following returns inner.
func (s server) following(pattern string, inner http.Handler) http.Handler {
	d, ok := s.backend.(Deferrer)
	if !ok || !strings.HasPrefix(pattern, "GET /v1/tasks/{id}") {
		return inner
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(api.DeferHeader) != "" {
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
