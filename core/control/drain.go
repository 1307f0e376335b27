package control

import (
	"context"
	"net/http"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
)

// fetchWait is how long a drain waits for those who fetch files from the machine, at most.
const fetchWait = 10 * time.Minute

// Drainer is a Backend that knows whether files are being fetched from a machine.
type Drainer interface {
	// AwaitFetches returns when none are, or ctx has ended.
	AwaitFetches(ctx context.Context, machine core.NodeID)
}

func (s server) drain(r *http.Request) (any, error)  { return s.drainNode(r, true) }
func (s server) resume(r *http.Request) (any, error) { return s.drainNode(r, false) }

func (s server) drainNode(r *http.Request, on bool) (any, error) {
	var want api.DrainBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	if want.Cluster {
		if on || want.Node != "" {
			return nil, core.Faultf(core.CodeUsage, "cluster is for /v1/resume, without a node")
		}
		return one[api.Empty](r.Context(), s, lifecycle.ResumeCluster{})
	}
	q := lifecycle.Drain{On: on, Wait: want.Wait, KillAfter: -1, Caller: callerOf(r.Context()).attempt()}
	if want.KillAfter != nil {
		nanos, fault := nanosOf("to wait", *want.KillAfter)
		if fault != nil {
			return nil, fault
		}
		q.KillAfter = time.Duration(nanos)
	}
	var err error
	if q.Node, err = s.memberOrSelf(r.Context(), want.Node); err != nil {
		return nil, err
	}
	began := time.Now()
	done, err := one[api.Empty](r.Context(), s, q)
	if drainer, ok := s.backend.(Drainer); ok && err == nil && q.On && q.Wait {
		deadline := time.Now().Add(fetchWait)
		if q.KillAfter >= 0 && q.KillAfter < time.Until(deadline)+time.Since(began) {
			deadline = began.Add(q.KillAfter)
		}
		ctx, cancel := context.WithDeadline(r.Context(), deadline)
		defer cancel()
		drainer.AwaitFetches(ctx, q.Node)
	}
	if err != nil || !q.On || !q.Wait {
		return done, err
	}
	departure, stay, err := s.release(r.Context(), Release{Machine: q.Node}, want.Force)
	stay()
	return departure, err
}

// memberOrSelf finds a member, or the node itself when none is named.
func (s server) memberOrSelf(ctx context.Context, word string) (core.NodeID, error) {
	if word != "" {
		return s.resolve(ctx, word)
	}
	status, err := one[status.View](ctx, s, status.Get{})
	return status.ID, err
}
