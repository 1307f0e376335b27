package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/doctor/judge"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// warnings returns the problems that have no figure.
func (v *Facts) warnings() (found []judge.Finding) {
	for _, w := range [][3]string{
		{"queue-full", v.status.QueueFull, "hb tasks --status queued lists what waits"},
		{"ephemeral-majority", v.status.EphemeralMajority, "hb voters shows who votes, and why"},
		{"address-fallback", v.status.Fallbacks, "repair that network; or set advertise in that member's hb.toml, and restart it"},
		{"paused", render.Paused(v.status), "hb status shows the state of the cluster"},
		{"not-kept", render.Missing(v.status.Kept, v.now.Add(-lossWarned)), "hb status shows how much room the results of tasks have"},
		{"clocks", v.wrongClocks(), "timedatectl on those machines shows whether their clocks are synchronized"},
		{"silenced", v.silencedSchedules(), "hb schedule list shows when each is due"},
	} {
		if w[1] != "" {
			found = append(found, judge.Finding{ID: w[0], Severity: judge.Warn, What: w[1], Remedy: []string{w[2]}})
		}
	}
	return found
}

// workFindings returns the warnings about tasks and schedules, each with a remedy.
func (v *Facts) workFindings() (found []judge.Finding) {
	remedies := map[string]string{
		"unplaced":    "hb tasks --status queued lists them; hb task show ID says why each waits",
		"failed":      "see its output: hb logs NAME; run it now: hb schedule run NAME",
		"overdue":     "hb schedule show NAME says whether it is paused, still runs or fails",
		"overlapping": "see its output: hb logs NAME; hb schedule show NAME names the task to cancel",
		"unable":      "hb doctor on that machine says what it lacks",
	}
	for _, f := range append(v.workFigures(), unableFigure(v.status)) {
		if remedy := remedies[f.Name]; remedy != "" && f.Value > 0 {
			found = append(found, judge.Finding{ID: f.Name, Severity: judge.Warn, What: f.what, Remedy: []string{strings.ReplaceAll(remedy, "NAME", f.first)}})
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
		ID: "queued", Severity: judge.Warn, Remedy: []string{"hb task show " + first.ID + " says why it waits"},
		What: fmt.Sprintf("%s waiting for a member, the first for %s", render.Plural(v.status.Tasks.Queued, "task"), render.Duration(since)),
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
	v.unplaced, v.clocks = unplaced(ctx, cl, v), wrongClocks(ctx, cl)
	return slices.Concat(v.warnings(), taskProblems(ctx, cl), stoppedRuns(v.members.Members), v.workFindings(), v.stalledQueue(ctx, cl)), nil
}
