package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// TaskRow is a task in a list.
type TaskRow struct {
	ID        string     `json:"id"`
	Command   string     `json:"command"`
	Status    string     `json:"status"`
	Node      *string    `json:"node"`
	Submitted *time.Time `json:"submitted"`
	Ended     *time.Time `json:"ended"`
	Exit      *int       `json:"exit"`
	Job       string     `json:"job"` // the name of its schedule, or else its own
	Scheduled bool       `json:"scheduled"`
}

// tasks returns the newest ?limit= tasks, filtered by ?status= and ?node=.
func (p *source) tasks(ctx context.Context, r *http.Request) (any, error) {
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	page, err := p.client.TaskPage(ctx, client.TaskQuery{Newest: min(max(limit, 1), 2000), Status: r.Form["status"], Node: r.FormValue("node")})
	if err != nil {
		return nil, err
	}
	list := []TaskRow{}
	for _, t := range slices.Backward(page.Tasks) {
		list = append(list, TaskRow{t.ID, render.NamedCommand(&t), t.Status, t.Node, t.Submitted, t.Ended, t.Exit, cmp.Or(render.Text(t.Schedule), t.Name), t.Schedule != nil})
	}
	return list, nil
}

// elementsShown is how many elements of a task the page gets.
const elementsShown = 500

// task returns the task ?id= with at most elementsShown elements. Those that run or have
// failed come first.
func (p *source) task(ctx context.Context, r *http.Request) (any, error) {
	t, err := p.client.Task(ctx, r.FormValue("id"))
	if err != nil {
		return nil, err
	}
	out := struct {
		*api.Task
		Command string         `json:"command"`
		Counts  map[string]int `json:"counts"` // of elements, by status
	}{t, render.Command(t.Name, t.Argv, t.Args), map[string]int{}}
	for _, e := range t.Elements {
		out.Counts[e.Status]++
	}
	if len(t.Elements) > elementsShown {
		var first, last []api.Element
		for _, e := range t.Elements {
			if e.Status == api.Succeeded || e.Status == api.Queued {
				last = append(last, e)
			} else {
				first = append(first, e)
			}
		}
		t.Elements = append(first, last...)
		t.Elements = t.Elements[:elementsShown]
	}
	return out, nil
}

// WorkView holds the schedules and the locks.
type WorkView struct {
	Schedules []scheduleRow    `json:"schedules"`
	Locks     []api.LockRecord `json:"locks"`
}

// scheduleRow is a schedule in a list.
type scheduleRow struct {
	Name    string            `json:"name"`
	When    string            `json:"when"`
	Command string            `json:"command"`
	Paused  bool              `json:"paused"`
	Next    *time.Time        `json:"next"`
	Task    *string           `json:"task"`
	Last    *time.Time        `json:"last"`
	Ended   *api.ScheduleEnd  `json:"ended"`
	Runs    []api.ScheduleRun `json:"runs"`
	Failing bool              `json:"failing"`
	Overdue bool              `json:"overdue"`
}

func (p *source) work(ctx context.Context, _ *http.Request) (any, error) {
	all, err := p.client.Schedules(ctx)
	if err != nil {
		return nil, err
	}
	locks, err := p.client.Locks(ctx)
	if err != nil {
		return nil, err
	}
	out := WorkView{Schedules: []scheduleRow{}, Locks: append([]api.LockRecord{}, locks.Locks...)}
	for _, s := range all.Schedules {
		row := scheduleRow{Name: s.Name, When: cmp.Or(render.Text(s.Cron), "on "+render.Text(s.Event)), Command: render.Command(s.Spec.Name, s.Spec.Argv, s.Spec.Args), Paused: s.Paused, Task: s.Task, Last: s.Last, Ended: s.Ended}
		row.Runs, row.Failing, row.Overdue = append([]api.ScheduleRun{}, s.Runs...), s.Failing, s.Overdue
		if len(s.Next) > 0 {
			row.Next = &s.Next[0]
		}
		out.Schedules = append(out.Schedules, row)
	}
	return out, nil
}
