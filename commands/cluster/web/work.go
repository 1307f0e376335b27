package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/shellwords"
)

// TaskRow is a task in a list.
type TaskRow struct {
	ID        string        `json:"id"`
	Command   string        `json:"command"`
	Status    string        `json:"status"`
	Node      *string       `json:"node"`
	Submitted *time.Time    `json:"submitted"`
	Ended     *time.Time    `json:"ended"`
	Exit      *int          `json:"exit"`
	Job       string        `json:"job"` // the name of its schedule, or else its own
	Scheduled bool          `json:"scheduled"`
	Progress  *api.Progress `json:"progress"`
	// Group is the same for the tasks that share a row when they are listed by job.
	Group string `json:"group"`
	// Named reports whether Job says more than the name of its program.
	Named bool `json:"named"`
	// Part reports that Status and Exit are those of the task's part on one machine.
	Part bool `json:"part,omitempty"`
}

// maxTasks is how many tasks the page gets, and among how many it searches.
const maxTasks = 2000

// tasks returns the newest ?limit= tasks, filtered by ?status=. With ?find=, they are
// those of the newest that contain it, or else older ones with exactly that name.
func (p *source) tasks(ctx context.Context, r *http.Request) (any, error) {
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	limit = min(max(limit, 1), maxTasks)
	q := client.TaskQuery{Newest: limit, Status: r.Form["status"]}
	find := r.FormValue("find")
	if find != "" {
		q.Newest = maxTasks
	}
	list, err := p.taskRows(ctx, q)
	list = slices.DeleteFunc(list, func(t TaskRow) bool { return !contains(t.Job+" "+t.Command+" "+t.ID, find) })
	if len(list) == 0 && find != "" && err == nil {
		q.Newest, q.Name = limit, find
		list, err = p.taskRows(ctx, q)
	}
	return list[:min(len(list), limit)], err
}

// contains reports whether text has a part, in whatever case.
func contains(text, part string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(part))
}

// taskRows returns the tasks of a query, newest first.
func (p *source) taskRows(ctx context.Context, q client.TaskQuery) ([]TaskRow, error) {
	page, err := p.client.TaskPage(ctx, q)
	if err != nil {
		return nil, err
	}
	list := []TaskRow{}
	for _, t := range slices.Backward(page.Tasks) {
		list = append(list, taskRowOf(&t))
	}
	return list, nil
}

func taskRowOf(t *api.TaskRow) TaskRow {
	row := TaskRow{
		ID: t.ID, Command: commandLine(t.Name, t.Argv, t.Args), Status: t.Status, Node: t.Node, Submitted: t.Submitted, Ended: t.Ended, Exit: t.Exit,
		Job: cmp.Or(render.Text(t.Schedule), t.Name), Scheduled: t.Schedule != nil, Progress: t.Progress,
	}
	hasPrefix := render.NamedCommand(t) != render.Command(t.Name, t.Argv, t.Args)
	if hasPrefix {
		row.Command = row.Job + ": " + row.Command
	}
	isDefined := len(t.Argv) == 0 // by hb.toml
	row.Named = hasPrefix || isDefined || row.Scheduled
	switch {
	case row.Scheduled:
		row.Group = "schedule " + row.Job
	case t.Progress != nil: // its progress would be lost in a row with others
		row.Group = "list " + t.ID
	case row.Named:
		row.Group = "name " + row.Job
	default: // tasks that share only a program, such as sh, have nothing to do with each other
		row.Group = "command " + row.Command
	}
	return row
}

// commandLine returns a command as hb task show prints it: in one line that a shell reads as that command.
func commandLine(name string, argv, args []string) string {
	return shellwords.Join(render.CommandWords(name, argv, args)...)
}

// lists returns the running tasks that have elements.
func (p *source) lists(ctx context.Context, _ *http.Request) (any, error) {
	list, err := p.taskRows(ctx, client.TaskQuery{Newest: maxTasks, Status: []string{api.Running, api.Assigned, api.Cancelling}})
	return slices.DeleteFunc(list, func(t TaskRow) bool { return t.Progress == nil }), err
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
	scheduleState
	// LastLine is the end of the output of the run to blame, if any.
	LastLine string `json:"last_line"`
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
		row := scheduleRow{Name: s.Name, When: cmp.Or(render.Text(s.Cron), "on "+render.Text(s.Event)), Command: commandLine(s.Spec.Name, s.Spec.Argv, s.Spec.Args), Paused: s.Paused, Task: s.Task, Last: s.Last, Ended: s.Ended}
		row.Runs = append([]api.ScheduleRun{}, s.Runs...)
		row.scheduleState = stateOf(&s)
		if len(s.Next) > 0 {
			row.Next = &s.Next[0]
		}
		out.Schedules = append(out.Schedules, row)
	}
	p.addLastLines(ctx, out.Schedules)
	return out, nil
}
