package commands

import (
	"context"
	"fmt"

	"hb/core/api"
	"hb/core/client"
)

// previewReplacement returns what --replace would change, or nil if that is not asked or not known.
func (c *call) previewReplacement(cl *client.Client, want *api.NewSchedule) *api.ScheduleChange {
	if !want.Replace || c.quiet {
		return nil
	}
	change, err := asked(c, func(ctx context.Context) (*api.ScheduleChange, error) { return cl.CheckSchedule(ctx, *want) })
	if err != nil {
		return nil // the request that follows reports it
	}
	return change
}

// warnOfNewOwner warns if a change, which may be nil, takes a schedule from another user.
func (c *call) warnOfNewOwner(change *api.ScheduleChange) {
	if change == nil || change.FormerOwner == "" {
		return
	}
	c.warn(fmt.Sprintf("replacing schedule %s takes it from %s: its tasks then run in your name, with your rights", change.Schedule.Name, change.FormerOwner),
		"to keep its owner, make the change as "+change.FormerOwner)
}
