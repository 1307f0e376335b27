package workerlink

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service"
	"hb/core/node/tasks"
	"hb/core/node/workers"
	"hb/core/wire"
	"hb/netutil/stream"
)

// checkUpload returns a handler that passes the results of an attempt on to members if the worker
// that sends them has run that attempt, and the cluster needs them.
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
		again, refusal := h.checkResults(r.Context(), workers.CheckResults{Worker: who.id, Key: who.key, Task: task, Fence: core.Fence(fence)})
		if refusal != nil {
			h.refuse(w, refusal)
			return
		}
		pool, ok := h.poolOrRefuse(w, who)
		if !ok {
			return
		}
		// The member decides whose share the results use, and when they expire.
		query := url.Values{"pool": {pool}}
		if again {
			query.Set("again", "")
		}
		r.URL.RawQuery = query.Encode()
		members.ServeHTTP(w, r)
	}
}

// checkInputs returns a handler that passes a request for the inputs of a task on to members if the worker that
// sends it has that task's open grant.
func (h *Hub) checkInputs(members http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		peer, key := stream.Caller(r.Context())
		task, err := core.ParseTaskID(r.URL.Query().Get("task"))
		if err != nil {
			http.Error(w, "expected the ID of a task", http.StatusForbidden)
			return
		}
		who := identity{core.NodeID(peer), key}
		if refusal := h.env.Check(r.Context(), workers.CheckGrant{Worker: who.id, Key: who.key, Task: task}); refusal != nil {
			h.refuse(w, refusal)
			return
		}
		pool, ok := h.poolOrRefuse(w, who)
		if !ok {
			return
		}
		query := r.URL.Query()
		query.Set("task", task.String())
		query.Set("pool", pool)
		r.URL.RawQuery = query.Encode()
		members.ServeHTTP(w, r)
	}
}

// poolOrRefuse returns the pool of a worker. If the worker has just been disconnected, it refuses the request.
func (h *Hub) poolOrRefuse(w http.ResponseWriter, who identity) (pool string, ok bool) {
	pool = h.groupOf(who)
	if pool == who.id.String() {
		http.Error(w, "the connection has been closed", http.StatusServiceUnavailable)
		return "", false
	}
	return pool, true
}

// checkWorker returns a handler that passes a request on to members if its worker may hand over results.
func (h *Hub) checkWorker(members http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		peer, key := stream.Caller(r.Context())
		if refusal := h.env.Check(r.Context(), workers.CheckResults{Worker: core.NodeID(peer), Key: key, Late: true}); refusal != nil {
			h.refuse(w, refusal)
			return
		}
		r.URL.RawQuery = "" // only its certificate says who it is
		members.ServeHTTP(w, r)
	}
}

func (h *Hub) refuse(w http.ResponseWriter, refusal *core.Fault) {
	status := http.StatusServiceUnavailable // this member may lag, and have no leader to ask
	if refusal.Code == core.CodeDenied {
		status = http.StatusForbidden
	}
	if refusal == errUnneeded {
		w.Header().Set(service.UnneededHeader, "1")
	}
	h.env.Sleep(refusalDelay)
	http.Error(w, refusal.Message, status)
}

// errUnneeded is also the answer for the attempts of others, of which a worker must learn nothing.
var errUnneeded = core.Faultf(core.CodeDenied, "the cluster expects no results of that attempt from this worker")

// checkResults returns why a worker may not hand over the results of an attempt, or nil. Again
// reports that the log says that it has done so before.
func (h *Hub) checkResults(ctx context.Context, q workers.CheckResults) (again bool, refusal *core.Fault) {
	refusal = h.env.Check(ctx, q)
	if refusal == nil || refusal.Code != core.CodeDenied {
		return false, refusal
	}
	q.Late = true
	if refusal := h.env.Check(ctx, q); refusal != nil {
		return false, refusal
	}
	switch answer := (<-h.env.Ask(ctx, tasks.Get{Task: q.Task})).Body.(type) {
	case *wire.Task:
		for _, a := range answer.Attempts {
			own := core.Fence(a.Fence) == q.Fence && core.NodeID(a.Node) == q.Worker
			if own && ledger.AwaitsResults(answer, a) {
				return a.Result.GetCopies() > 0, nil
			}
		}
		return false, errUnneeded
	case *core.Fault:
		if answer.Code == core.CodeUnheard && answer.Cause != tasks.CauseRecordsLacking {
			return false, errUnneeded
		}
	}
	return false, core.Faultf(core.CodeBusy, "this member cannot read the record of the task")
}
