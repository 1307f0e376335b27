package control

import (
	"context"
	"net/http"
	"time"

	"hb/core"
	"hb/core/node"
)

// drainBody is the body of POST /v1/drain and /v1/resume.
type drainBody struct {
	// Node is a member's name or ID; if it is empty: the node that answers.
	Node string `json:"node"`
	// Wait delays the answer until no task runs there.
	Wait bool `json:"wait"`
	// KillAfter is after how many seconds tasks that still run there are ended; null: never.
	KillAfter *float64 `json:"kill_after_seconds"`
	// Cluster is for /v1/resume only, without a node: it ends the pause of a cluster that was
	// restored with --paused.
	Cluster bool `json:"cluster,omitempty"`
}

func (s server) drain(r *http.Request) (any, error)  { return s.drainNode(r, true) }
func (s server) resume(r *http.Request) (any, error) { return s.drainNode(r, false) }

func (s server) drainNode(r *http.Request, on bool) (any, error) {
	var want drainBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	if want.Cluster {
		if on || want.Node != "" {
			return nil, core.Faultf(core.CodeUsage, "cluster is for /v1/resume, without a node")
		}
		return one[empty](r.Context(), s, node.ResumeCluster{})
	}
	q := node.DrainNode{On: on, Wait: want.Wait, KillAfter: -1}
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
	return one[empty](r.Context(), s, q)
}

// memberOrSelf finds a member, or the node itself when none is named.
func (s server) memberOrSelf(ctx context.Context, word string) (core.NodeID, error) {
	if word != "" {
		return s.resolve(ctx, word)
	}
	status, err := one[node.StatusView](ctx, s, node.GetStatus{})
	return status.ID, err
}

// Drain keeps new work from a member (empty: the node that is asked). With wait
// it returns when nothing runs there; what still does after killAfter is ended,
// unless that is negative.
func (c *Client) Drain(ctx context.Context, member string, wait bool, killAfter time.Duration) error {
	body := drainBody{Node: member, Wait: wait, KillAfter: known(killAfter.Seconds(), killAfter >= 0)}
	_, err := persist(ctx, c, func() (*empty, error) { return post[empty](ctx, c, "/v1/drain", body) })
	return err
}

// Resume lets new work come to a member again.
func (c *Client) Resume(ctx context.Context, member string) error {
	_, err := post[empty](ctx, c, "/v1/resume", drainBody{Node: member})
	return err
}

// ResumeCluster lets a cluster that was restored with --paused start tasks and fire schedules.
func (c *Client) ResumeCluster(ctx context.Context) error {
	_, err := post[empty](ctx, c, "/v1/resume", drainBody{Cluster: true})
	return err
}

// Explain says how a task would be placed, and submits nothing.
func (c *Client) Explain(ctx context.Context, s Spec) (*Explanation, error) {
	return post[Explanation](ctx, c, "/v1/explain", s)
}

// Retry submits a task that has ended once more, or only what has failed of it, under an ID
// minted here.
func (c *Client) Retry(ctx context.Context, id string, failed bool) (*Submitted, error) {
	body := retryBody{Task: MintTask().String(), Failed: failed}
	return persist(ctx, c, func() (*Submitted, error) { return post[Submitted](ctx, c, taskPath(id, "/retry"), body) })
}
