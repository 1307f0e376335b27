package control

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
)

type connKey struct{}

// use records which rights the request on a connection is using.
type use struct {
	mu      sync.Mutex
	right   Right // of the route; Nothing between requests
	private bool  // the answer depends on whose tasks the caller may see
	revoked bool  // the caller has lost a right: no further request is served
}

// revocable returns a handler that lets Rejudge see which right a request uses.
func revocable(pattern string, right Right, inner http.Handler) http.Handler {
	private := strings.HasPrefix(pattern, "GET /v1/tasks/{id}") || pattern == "GET /v1/log" || pattern == "POST /v1/run"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, limited := r.Context().Value(connKey{}).(*limitedConn); limited {
			if revoked := c.use.set(right, private); revoked {
				panic(http.ErrAbortHandler) // the client connects again, and is judged anew
			}
			defer c.use.set(Nothing, false)
		}
		inner.ServeHTTP(w, r)
	})
}

func (u *use) set(right Right, private bool) (revoked bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.right, u.private = right, private
	return u.revoked
}

// revoke notes that the caller's rights have gone from was to now, and reports whether the
// connection must end at once.
func (u *use) revoke(was, now Caller) bool {
	seesLess := now.Right < Admin && (was.Right >= Admin || was.Output && !now.Output || !was.OwnersOnly && now.OwnersOnly)
	if now.Right >= was.Right && !seesLess {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.revoked = true
	return u.right == Nothing || now.Right < u.right || u.private && seesLess
}

// Rejudge judges every open connection again. If its caller has lost a right, the connection is
// closed, unless the request in progress does not use that right: then it is the last one.
func (l *Listener) Rejudge() {
	l.mu.Lock()
	conns := slices.Collect(maps.Keys(l.conns))
	l.mu.Unlock()
	for _, c := range conns {
		if c.use.revoke(c.caller, l.who(c.Conn)) {
			_ = c.Close() // it may have been closed meanwhile
		}
	}
}
