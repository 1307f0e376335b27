package client

import (
	"context"
	"strconv"

	"hb/core/api"
)

// Problems returns what the node knows to be wrong; see hb-problems(7). With confirm, a leader
// counts only if a quorum confirms it.
func (c *Client) Problems(ctx context.Context, confirm bool) (*api.Problems, error) {
	return get[api.Problems](ctx, c, "/v1/problems?confirm="+strconv.FormatBool(confirm))
}
