package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"hb/core"
	"hb/core/api"
)

// maxLockCommand is how many bytes of a command line are sent with the request for a lock. The node
// keeps fewer, and would refuse a request with a very long URL.
const maxLockCommand = 512

// Locks lists the locks that somebody has.
func (c *Client) Locks(ctx context.Context) (*api.Locks, error) {
	return get[api.Locks](ctx, c, "/v1/locks")
}

// Lock asks for a lock, or without a name for leadership, and hands on how the
// client stands to it, over restarts of the node, until the context ends or a
// fault says that it is over.
func (c *Client) Lock(ctx context.Context, want api.NewLock, each func(*api.Lock) error) error {
	path := "/v1/locks"
	if want.Name == "" {
		path = "/v1/leader/run"
	}
	query := url.Values{}
	if want.Confirm {
		query.Set("confirm", "true")
	}
	if want.Prefer != "" {
		query.Set("prefer", want.Prefer)
	}
	if want.Command != "" {
		query.Set("command", core.Shorten(want.Command, maxLockCommand))
	}
	if want.Direct {
		query.Set("direct", "true")
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	body, err := encode(want)
	if err != nil {
		return err
	}
	f := follower{client: c, method: http.MethodPost, body: body, path: func() string { return path }}
	for absence := (&absence{client: c}); ; {
		var own error
		err := f.run(ctx, func(line []byte) error {
			var l api.Lock
			if err := json.Unmarshal(line, &l); err != nil {
				return err
			}
			own = each(&l)
			return own
		})
		if own != nil || !want.Patient || c.NoReconnect || !isCode(err, core.CodeNoNode) {
			return err
		}
		if !absence.pause(ctx, err) {
			return ended(ctx)
		}
	}
}

// ReleaseLock lets go of a lock, and returns when nobody thinks any more that
// this client has it.
func (c *Client) ReleaseLock(ctx context.Context, session string) error {
	return c.ReleaseLockFor(ctx, session, "")
}

// ReleaseLockFor is ReleaseLock with a reason for the cluster's events.
func (c *Client) ReleaseLockFor(ctx context.Context, session, reason string) error {
	body := api.SessionBody{Session: session, Reason: strings.ToValidUTF8(reason, "?")}
	_, err := persist(ctx, c, func() (*api.Empty, error) { return post[api.Empty](ctx, c, "/v1/locks/release", body) })
	return err
}

// RenewLock tells the node that a client is alive, and returns how it stands to its lock.
func (c *Client) RenewLock(ctx context.Context, r api.LockRenewal) (*api.Lock, error) {
	return post[api.Lock](ctx, c, "/v1/locks/renew", r)
}

// MoveLock asks the holder of a lock to hand it over. It returns before that has happened.
func (c *Client) MoveLock(ctx context.Context, move api.LockMove) error {
	_, err := post[api.Empty](ctx, c, "/v1/locks/move", move)
	return err
}

// WantLock says that this machine would run the service of a lock, but cannot. If the caller repeats
// that every few seconds while nobody serves the lock, the cluster reports the problem lock-vacant.
func (c *Client) WantLock(ctx context.Context, want api.LockWant) error {
	_, err := post[api.Empty](ctx, c, "/v1/locks/want", want)
	return err
}
