package check

import (
	"context"
	"errors"
	"time"

	"hb/core"
	"hb/core/client"
)

// Gather asks the node for its facts. disk is the free space of its data directory in MiB, or
// negative if unknown. A node that does not answer is a fact, not an error.
func Gather(ctx context.Context, cl *client.Client, disk float64) (*Facts, error) {
	v := &Facts{now: time.Now(), disk: disk}
	if v.status, v.fault = cl.Status(ctx); v.fault != nil {
		return v, nil
	}
	if v.members, v.fault = cl.Members(ctx); v.fault != nil {
		return v, nil
	}
	if err := v.confirm(ctx, cl); err != nil || !v.led {
		return v, err
	}
	v.unplaced, v.clocks = unplaced(ctx, cl, v), wrongClocks(ctx, cl)
	if all, err := cl.Schedules(ctx); err == nil { // an older node has none to tell of
		v.schedules = all.Schedules
	}
	v.troubles = taskProblems(ctx, cl)
	v.late = lateRuns(ctx, cl, v)
	return v, nil
}

const (
	// unplacedAfter is how long a task must have waited before it is asked why, and
	// unplacedAsked of how many at most.
	unplacedAfter = time.Minute
	unplacedAsked = 20
)

// unplaced returns the names of the oldest queued tasks that no member may run.
func unplaced(ctx context.Context, cl *client.Client, v *Facts) (names []string) {
	if v.status.Tasks.Queued == 0 {
		return nil
	}
	page, err := cl.TaskPage(ctx, client.TaskQuery{Status: []string{"queued"}})
	if err != nil {
		return nil
	}
	for _, t := range page.Tasks[:min(len(page.Tasks), unplacedAsked)] {
		if t.Submitted == nil || v.now.Sub(*t.Submitted) < unplacedAfter {
			continue
		}
		if full, err := cl.Task(ctx, t.ID); err == nil && client.WaitingCause(full) == core.CauseNoMember {
			names = append(names, t.Name)
		}
	}
	return names
}

// confirm asks whether a quorum confirms the leader.
func (v *Facts) confirm(ctx context.Context, cl *client.Client) error {
	leader, err := cl.Leader(ctx, false)
	var fault *core.Fault
	switch {
	case err == nil:
		v.led = leader.Confirmed
		return nil
	case errors.As(err, &fault): // no quorum, or too late to say
		return nil
	}
	return err
}
