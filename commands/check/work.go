package check

import (
	"context"
	"fmt"
	"time"

	"hb/commands/doctor/judge"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// workFindings returns the warnings about tasks and schedules, each with a remedy.
func (v *Facts) workFindings() (found []judge.Finding) {
	remedies := map[string]string{
		"unplaced":    "hb task show ID says what keeps each member from it",
		"failed":      "hb logs SCHEDULE has what it printed; hb schedule run SCHEDULE runs it now",
		"overdue":     "hb schedule show SCHEDULE says whether it is paused, still runs or fails",
		"overlapping": "hb logs SCHEDULE has what its task prints; hb task cancel ID ends that",
		"unable":      "hb doctor on that machine says what it lacks",
	}
	for _, f := range append(v.workFigures(), unableFigure(v.status)) {
		if remedy := remedies[f.Name]; remedy != "" && f.Value > 0 {
			found = append(found, judge.Finding{ID: f.Name, Severity: judge.Warn, What: f.what, Remedy: []string{remedy}})
		}
	}
	return found
}

// stalledQueue reports a queue that does not move, with the reason of its first task.
func (v *Facts) stalledQueue(ctx context.Context, cl *client.Client) []judge.Finding {
	if v.status.Tasks.Queued <= len(v.unplaced) { // of which all is said
		return nil
	}
	page, err := cl.TaskPage(ctx, client.TaskQuery{Status: []string{api.Queued}})
	if err != nil || len(page.Tasks) == 0 || page.Tasks[0].Submitted == nil {
		return nil
	}
	first := page.Tasks[0]
	since := v.now.Sub(*first.Submitted)
	if since < unplacedAfter {
		return nil
	}
	finding := judge.Finding{
		ID: "queued", Severity: judge.Warn, Remedy: []string{"hb task show " + first.ID + " says how each member looks to it"},
		What: fmt.Sprintf("%s for a member, the first for %s", render.Plural(v.status.Tasks.Queued, "task")+" wait", render.Duration(since)),
	}
	if full, err := cl.Task(ctx, first.ID); err == nil {
		finding.Why = render.Text(full.Waiting)
	}
	return []judge.Finding{finding}
}

// Work returns the problems with the cluster's tasks and schedules, each with a remedy.
func Work(ctx context.Context, cl *client.Client, schedules []api.Schedule) (found []judge.Finding, err error) {
	v := &Facts{now: time.Now(), schedules: schedules}
	if v.status, err = cl.Status(ctx); err != nil {
		return nil, err
	}
	if v.members, err = cl.Members(ctx); err != nil {
		return nil, err
	}
	v.unplaced = unplaced(ctx, cl, v)
	return append(v.workFindings(), v.stalledQueue(ctx, cl)...), nil
}
