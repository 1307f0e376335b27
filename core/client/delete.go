package client

import (
	"context"

	"hb/core/api"
)

// DeleteTask expires an ended task at once, and returns its last record.
func (c *Client) DeleteTask(ctx context.Context, id string) (*api.Task, error) {
	return post[api.Task](ctx, c, taskPath(id, "/delete"), nil)
}
