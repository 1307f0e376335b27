package client

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"hb/core"
	"hb/core/api"
)

// Members lists the members.
func (c *Client) Members(ctx context.Context) (*api.Members, error) {
	return get[api.Members](ctx, c, "/v1/members")
}

// Agreed lists them, too; what was agreed on is no older than the question.
func (c *Client) Agreed(ctx context.Context) (*api.Members, error) {
	return get[api.Members](ctx, c, "/v1/members?agreed=true")
}

// Status describes the node itself.
func (c *Client) Status(ctx context.Context) (*api.Status, error) {
	return get[api.Status](ctx, c, "/v1/status")
}

// LocalStatus is like Status, but fails with api.CauseForwarded if the socket is a proxy's, so that the
// node may be another machine's. Nodes before hb 0.13 do not check that.
func (c *Client) LocalStatus(ctx context.Context) (*api.Status, error) {
	return get[api.Status](ctx, c, "/v1/status?direct=true")
}

// Leader tells who leads, confirmed by a quorum unless stale.
func (c *Client) Leader(ctx context.Context, stale bool) (*api.Leader, error) {
	if stale {
		return get[api.Leader](ctx, c, "/v1/leader?stale=true")
	}
	return get[api.Leader](ctx, c, "/v1/leader")
}

// Transfer hands leadership to a member by name or ID, or to the best candidate.
func (c *Client) Transfer(ctx context.Context, to string) (*api.Leader, error) {
	return post[api.Leader](ctx, c, "/v1/leader/transfer", api.TransferBody{To: to})
}

// Append puts an entry of one's own into the log.
func (c *Client) Append(ctx context.Context, entry []byte) (*api.Appended, error) {
	return call[api.Appended](ctx, c, http.MethodPost, "/v1/log", entry)
}

// Leave makes the node leave its cluster and end.
func (c *Client) Leave(ctx context.Context) error {
	_, err := c.LeaveWith(ctx, api.LeaveBody{})
	return err
}

// Wait returns when all conditions hold at once. It also waits for the node:
// only when none has answered by the deadline does it say so.
func (c *Client) Wait(ctx context.Context, conditions []string) error {
	path, absence := "/v1/wait?"+url.Values{"for": conditions}.Encode(), absence{client: c}
	for away := false; ; {
		_, err := get[api.Empty](ctx, c, path)
		away = away || c.away(err)
		if isCode(err, core.CodeTimeout) && !away {
			// The deadline may have passed before the request found that no node runs.
			return cmp.Or(c.missingNode(), err)
		}
		if err == nil || !isCode(err, core.CodeNoNode) {
			return err
		}
		if absence.pause(ctx, err) {
			continue
		}
		if away {
			return ended(ctx)
		}
		return err
	}
}

// Drain keeps new work from a member (empty: the node that is asked). With wait
// it returns when nothing runs there; what still does after killAfter is ended,
// unless that is negative.
func (c *Client) Drain(ctx context.Context, member string, wait bool, killAfter time.Duration) error {
	body := api.DrainBody{Node: member, Wait: wait}
	if killAfter >= 0 {
		body.KillAfter = new(killAfter.Seconds())
	}
	_, err := c.DrainWith(ctx, body)
	return err
}

// Resume lets new work come to a member again.
func (c *Client) Resume(ctx context.Context, member string) error {
	_, err := post[api.Empty](ctx, c, "/v1/resume", api.DrainBody{Node: member})
	return err
}

// ResumeCluster lets a cluster that was paused by a restore or recovery start tasks and fire schedules.
func (c *Client) ResumeCluster(ctx context.Context) error {
	_, err := post[api.Empty](ctx, c, "/v1/resume", api.DrainBody{Cluster: true})
	return err
}

// Keys lists the keys that datagrams are sealed with, but not the keys
// themselves.
func (c *Client) Keys(ctx context.Context) (*api.Keys, error) {
	return get[api.Keys](ctx, c, "/v1/keys")
}

// RotateKeys makes the next one.
func (c *Client) RotateKeys(ctx context.Context) (*api.Keys, error) {
	return post[api.Keys](ctx, c, "/v1/keys/rotate", api.Empty{})
}

// Load tells how busy the members were over the last hour.
func (c *Client) Load(ctx context.Context) (*api.Load, error) {
	return get[api.Load](ctx, c, "/v1/load")
}

// Probe says how targets (names, IDs, HOST:PORT) can be reached.
func (c *Client) Probe(ctx context.Context, targets []string) (*api.Probed, error) {
	all := &api.Probed{}
	for some := range slices.Chunk(targets, api.MaxProbeTargets) {
		got, err := post[api.Probed](ctx, c, "/v1/probe", api.ProbeBody{Targets: some})
		if err != nil {
			return nil, err
		}
		all.Schema, all.Results = got.Schema, append(all.Results, got.Results...)
	}
	return all, nil
}

// ProbeMesh has members, by name or ID, ping each other; with none, all.
func (c *Client) ProbeMesh(ctx context.Context, members []string) (*api.Mesh, error) {
	return post[api.Mesh](ctx, c, "/v1/probe/mesh", api.ProbeBody{Targets: members})
}

// Voters lists who votes, and why.
func (c *Client) Voters(ctx context.Context) (*api.Voters, error) {
	return get[api.Voters](ctx, c, "/v1/voters")
}

// SetVoters says how many members shall vote: 1, 3, 5 or 7.
func (c *Client) SetVoters(ctx context.Context, target int) (*api.Voters, error) {
	return post[api.Voters](ctx, c, "/v1/voters", api.VotersBody{Target: target})
}

// SetVote sets whether a member, given by name or ID, should vote. The preference is
// auto, promoted or demoted. Force demotes even where nobody can take its place.
func (c *Client) SetVote(ctx context.Context, who, wish string, force bool) (*api.Voters, error) {
	return post[api.Voters](ctx, c, "/v1/voters/vote", api.VoteBody{Node: who, Wish: wish, Force: force})
}

// Forget takes a member, by name or ID, out for good; with force even a live one.
func (c *Client) Forget(ctx context.Context, who string, force bool) error {
	_, err := post[api.Departure](ctx, c, "/v1/forget", api.ForgetBody{Node: who, Force: force})
	return err
}

// Positions says how far everybody's log is.
func (c *Client) Positions(ctx context.Context) (*api.Positions, error) {
	return get[api.Positions](ctx, c, "/v1/log/positions")
}

// Snapshot gives the log's meaning as a file: all that was agreed when asked, or
// with stale what the node itself has applied.
func (c *Client) Snapshot(ctx context.Context, stale bool) ([]byte, error) {
	var b bytes.Buffer
	if err := c.WriteSnapshot(ctx, stale, &b); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// WriteSnapshot is like Snapshot, but writes the snapshot to w as it arrives. With the files of
// schedules it may be too large for memory.
func (c *Client) WriteSnapshot(ctx context.Context, stale bool, w io.Writer) error {
	path := "/v1/snapshot"
	if stale {
		path += "?stale=true"
	}
	resp, err := c.do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	for buf := make([]byte, 256<<10); err == nil; {
		var n int
		n, err = resp.Body.Read(buf)
		if _, err := w.Write(buf[:n]); err != nil {
			return err
		}
	}
	if err != io.EOF {
		return c.broken(ctx, err)
	}
	return nil
}

// Metrics gives the node's figures, in Prometheus' text.
func (c *Client) Metrics(ctx context.Context) ([]byte, error) {
	return c.read(ctx, http.MethodGet, "/metrics", nil)
}

// SetTags changes the tags of the node itself, for good.
func (c *Client) SetTags(ctx context.Context, set map[string]string, drop []string) (*api.Tags, error) {
	body := api.TagsBody{Set: set, Drop: drop}
	return persist(ctx, c, func() (*api.Tags, error) { return post[api.Tags](ctx, c, "/v1/tags", body) })
}

// Tokens lists the join tokens.
func (c *Client) Tokens(ctx context.Context) (*api.Tokens, error) {
	return get[api.Tokens](ctx, c, "/v1/tokens")
}

// AddToken has the cluster take a token.
func (c *Client) AddToken(ctx context.Context, t api.NewToken) (*api.Tokens, error) {
	return post[api.Tokens](ctx, c, "/v1/tokens", t)
}

// RevokeToken ends a token before its time.
func (c *Client) RevokeToken(ctx context.Context, id string) (*api.Tokens, error) {
	return post[api.Tokens](ctx, c, "/v1/tokens/"+segment(id)+"/revoke", nil)
}

// Reload makes the node read its configuration again, and waits for the result. Errors in the
// configuration are part of that result.
func (c *Client) Reload(ctx context.Context) (*api.Reloaded, error) {
	return post[api.Reloaded](ctx, c, "/v1/config/reload", nil)
}

// Caller returns who the node takes this client for.
func (c *Client) Caller(ctx context.Context) (*api.Caller, error) {
	return get[api.Caller](ctx, c, "/v1/caller")
}
