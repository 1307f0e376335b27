package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/tasks/dispatch"
)

// lateSearch bounds the search for late runs, which asks about each schedule with an open task.
const lateSearch = 2 * time.Second

// lateRuns returns the schedules whose oldest queued task has waited too long for a slot.
func lateRuns(ctx context.Context, cl *client.Client, v *Facts) (late []string) {
	ctx, cancel := context.WithTimeout(ctx, lateSearch)
	defer cancel()
	for _, s := range v.schedules {
		if v.status.Tasks.Queued == 0 || !lastTaskIsOpen(&s) {
			continue
		}
		page, err := cl.TaskPage(ctx, client.TaskQuery{Status: []string{api.Queued}, Schedule: s.Name, Until: v.now.Add(-unplacedAfter)})
		if err != nil || len(page.Tasks) == 0 {
			continue
		}
		if t, err := cl.Task(ctx, page.Tasks[0].ID); err == nil && t.Submitted != nil && t.Waiting != nil && dispatch.LacksSlot(*t.Waiting) {
			late = append(late, fmt.Sprintf("%s (task %s, due %s ago)", s.Name, t.ID, render.Duration(v.now.Sub(*t.Submitted))))
		}
	}
	return late
}

// lastTaskIsOpen reports whether the last task that a schedule has submitted has yet to end.
func lastTaskIsOpen(s *api.Schedule) bool {
	return s.Task != nil && (s.Ended == nil || s.Ended.Task != *s.Task) &&
		!slices.ContainsFunc(s.Runs, func(r api.ScheduleRun) bool { return r.Task == *s.Task })
}

func (v *Facts) lateFigure() figure {
	return figure{
		Name: "late", Value: float64(len(v.late)), what: "schedules that wait for a slot: " + strings.Join(v.late, ", "),
		help: "Schedules with a run that has waited for a slot for over a minute.",
	}
}
