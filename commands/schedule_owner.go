package commands

import (
	"context"
	"fmt"

	"hb/core/control"
)

// previewReplacement returns what --replace would change, or nil if that is not asked or not known.
func (c *call) previewReplacement(client *control.Client, want *control.NewSchedule) *control.ScheduleChange {
	if !want.Replace || c.quiet {
		return nil
	}
	change, err := asked(c, func(ctx context.Context) (*control.ScheduleChange, error) { return client.CheckSchedule(ctx, *want) })
	if err != nil {
		return nil // the request that follows reports it
	}
	return change
}

// warnOfNewOwner warns if a change, which may be nil, takes a schedule from another user.
func (c *call) warnOfNewOwner(change *control.ScheduleChange) {
	if change == nil || change.FormerOwner == "" {
		return
	}
	c.warn(fmt.Sprintf("replacing schedule %s takes it from %s: its tasks then run in your name, with your rights", change.Schedule.Name, change.FormerOwner),
		"to keep its owner, make the change as "+change.FormerOwner)
}
