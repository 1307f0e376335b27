package client

import (
	"context"
	"errors"

	"hb/core/api"
)

func schedulePath(name, rest string) string { return "/v1/schedules/" + segment(name) + rest }

// AddSchedule takes in a schedule. The same definition again changes nothing.
func (c *Client) AddSchedule(ctx context.Context, s api.NewSchedule) (*api.Schedule, error) {
	return persist(ctx, c, func() (*api.Schedule, error) { return post[api.Schedule](ctx, c, "/v1/schedules", s) })
}

// CheckSchedule says what AddSchedule would change.
func (c *Client) CheckSchedule(ctx context.Context, s api.NewSchedule) (*api.ScheduleChange, error) {
	return persist(ctx, c, func() (*api.ScheduleChange, error) {
		return post[api.ScheduleChange](ctx, c, "/v1/schedules/check", s)
	})
}

// CheckScheduleOfBatch is like CheckSchedule, but leaves the limit on the number of schedules to
// ApplySchedules.
func (c *Client) CheckScheduleOfBatch(ctx context.Context, s api.NewSchedule) (*api.ScheduleChange, error) {
	return persist(ctx, c, func() (*api.ScheduleChange, error) {
		return post[api.ScheduleChange](ctx, c, "/v1/schedules/check?ignore_limit=true", s)
	})
}

// ErrBatchTooLarge means that a batch exceeds api.MaxScheduleBatch.
var ErrBatchTooLarge = errors.New("the changes are too large for one request")

// ApplySchedules makes all changes of a batch, or none.
func (c *Client) ApplySchedules(ctx context.Context, b api.ScheduleBatch) (*api.ScheduleBatchResult, error) {
	if body, _ := encode(b); len(body) > api.MaxScheduleBatch { // post reports other errors
		return nil, ErrBatchTooLarge
	}
	return persist(ctx, c, func() (*api.ScheduleBatchResult, error) {
		return post[api.ScheduleBatchResult](ctx, c, "/v1/schedules/apply", b)
	})
}

// Schedules lists those that the node knows.
func (c *Client) Schedules(ctx context.Context) (*api.Schedules, error) {
	return get[api.Schedules](ctx, c, "/v1/schedules")
}

// Schedule gives one.
func (c *Client) Schedule(ctx context.Context, name string) (*api.Schedule, error) {
	return get[api.Schedule](ctx, c, schedulePath(name, ""))
}

// ChangeSchedule does to a schedule what the word says: pause, resume or remove.
func (c *Client) ChangeSchedule(ctx context.Context, name, word string) error {
	_, err := post[api.Empty](ctx, c, schedulePath(name, "/"+word), nil)
	return err
}

// RunSchedule submits the task of a schedule now. The client chooses its ID.
func (c *Client) RunSchedule(ctx context.Context, name string) (*api.Submitted, error) {
	body := api.RetryBody{Task: api.MintTask().String()}
	return c.submit(ctx, schedulePath(name, "/run"), body.Task, body)
}
