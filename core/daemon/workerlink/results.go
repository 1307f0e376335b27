package workerlink

import (
	"net/http"
	"net/url"
	"strconv"

	"hb/core"
	"hb/core/node/workers"
	"hb/netutil/stream"
)

// checkUpload returns a handler that passes the results of an attempt on to members if the worker
// that sends them may still report that attempt.
func (h *Hub) checkUpload(members http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		peer, key := stream.Caller(r.Context())
		fence, badFence := strconv.ParseUint(r.PathValue("fence"), 10, 64)
		task, badTask := core.ParseTaskID(r.URL.Query().Get("task"))
		if badFence != nil || badTask != nil {
			http.Error(w, "expected a fence and the ID of its task", http.StatusForbidden)
			return
		}
		who := identity{core.NodeID(peer), key}
		refusal := h.env.Check(r.Context(), workers.CheckResults{Worker: who.id, Key: who.key, Task: task, Fence: core.Fence(fence)})
		if refusal != nil {
			status := http.StatusServiceUnavailable // this member may lag, and have no leader to ask
			if refusal.Code == core.CodeDenied {
				status = http.StatusForbidden
			}
			h.env.Sleep(refusalDelay)
			http.Error(w, refusal.Message, status)
			return
		}
		pool := h.groupOf(who)
		if pool == who.id.String() {
			http.Error(w, "the connection has been closed", http.StatusServiceUnavailable)
			return
		}
		// The member decides whose share the results use, and when they expire.
		r.URL.RawQuery = url.Values{"pool": {pool}}.Encode()
		members.ServeHTTP(w, r)
	}
}
