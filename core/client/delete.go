package client

import (
	"context"

	"hb/core/api"
)

// DeleteTask has a task that has ended expire now, and returns the record that it had.
func (c *Client) DeleteTask(ctx context.Context, id string) (*api.Task, error) {
	return post[api.Task](ctx, c, taskPath(id, "/delete"), nil)
}
