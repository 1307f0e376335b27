package control

import (
	"context"
	"io"
	"net/http"
	"time"

	"hb/core"
	"hb/core/api"
)

const (
	// titleWait is how long a refusal waits for the name of its caller.
	titleWait = time.Second
	// discardLimit is how long a refused client may take for the rest of its request.
	discardLimit = 2 * time.Second
)

// A rightsTable finds the right of a request without serving it.
type rightsTable struct {
	patterns *http.ServeMux
	routes   map[string]route
}

func newRightsTable() rightsTable {
	t := rightsTable{patterns: http.NewServeMux(), routes: server{}.routes()}
	for pattern := range t.routes {
		t.patterns.Handle(pattern, http.NotFoundHandler())
	}
	return t
}

// rightFor returns the right that a request needs.
func (t rightsTable) rightFor(r *http.Request) Right {
	_, pattern := t.patterns.Handler(r)
	return max(t.routes[pattern].right, Read) // only readers learn which routes do not exist
}

// deny refuses a request whose caller lacks a right.
func deny(w http.ResponseWriter, r *http.Request, needed Right) {
	caller := namedSoon(callerOf(r.Context()))
	f := core.Faultf(core.CodeDenied, "%s may not do this: it needs the right to %v", caller.title(), needed)
	switch {
	case caller.Right == Nothing:
		f = core.Faultf(core.CodeDenied, "%s has no rights on this node", caller.title())
	case needed == Admin:
		f = core.Faultf(core.CodeDenied, "%s may not do this: only administrators may", caller.title())
	}
	f = f.WithHint("root can give you this right in the node's hb.toml, under [socket]: %v = [\"NAME\"]", max(needed, Read))
	named := r.WithContext(context.WithValue(r.Context(), callerKey{}, caller))
	refuseUnread(w, r, audited(named, f))
}

// namedSoon returns c, but without a name if that takes longer than titleWait. The name of a
// task's submitter comes from the node, which may hang.
func namedSoon(c Caller) Caller {
	named := make(chan struct{})
	go func() {
		c.title()
		close(named)
	}()
	select {
	case <-named:
		return c
	case <-time.After(titleWait):
		return Caller{Right: c.Right, Who: c.Who, Audit: c.Audit}
	}
}

// refuseUnread refuses a request without waiting for its body.
func refuseUnread(w http.ResponseWriter, r *http.Request, err error) {
	if r.ContentLength == 0 {
		refuse(w, err)
		return
	}
	w.Header().Set("Connection", "close") // or net/http would read the body before it answers
	refuse(w, err)

	// A client that reads only after it has sent everything would otherwise get EPIPE instead
	// of the answer. Each error here means that the client has gone or is too slow.
	control := http.NewResponseController(w)
	_ = control.Flush()
	_ = control.SetReadDeadline(time.Now().Add(discardLimit))
	_, _ = io.CopyN(io.Discard, r.Body, api.MaxScheduleBatch)
}
