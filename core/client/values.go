package client

import (
	"context"
	"net/url"

	"hb/core"
	"hb/core/api"
)

func keyWords(keys []string, agreed bool) string {
	q := url.Values{"key": keys}
	if agreed {
		q.Set("agreed", "true")
	}
	return q.Encode()
}

// Values gives those of some keys, or all; agreed asks a quorum.
func (c *Client) Values(ctx context.Context, keys []string, agreed bool) (*api.Values, error) {
	return get[api.Values](ctx, c, "/v1/values?"+keyWords(keys, agreed))
}

// SetValue sets a value, or with unset takes it away. If its condition does not hold, the
// error is ErrConflict.
func (c *Client) SetValue(ctx context.Context, v api.NewValue, unset bool) (*api.Values, error) {
	path := "/v1/values"
	if unset {
		path += "/unset"
	}
	got, err := post[api.Values](ctx, c, path, v)
	if f, ok := err.(*core.Fault); ok && f.Code == core.CodeNo {
		f.Cause = core.CauseConflict // nodes before hb 0.4 do not say so
	} else if ok && f.Code == core.CodeTimeout && ctx.Err() != nil {
		f.Message += "; the change may or may not have been made"
		f.Cause = core.CauseUnknownOutcome
	}
	return got, err
}
