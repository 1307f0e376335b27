package tasks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// isTaskID reports whether a word is the whole ID of a task or an element.
func isTaskID(word string) bool {
	id, _, _ := strings.Cut(word, ".")
	_, err := core.ParseTaskID(id)
	return err == nil
}

// resolveName returns the ID of the task that findByName finds. It
// returns an ID, or a word that names nothing, as it is.
func resolveName(c *call.Call, word string) (string, error) {
	if isTaskID(word) {
		return word, nil
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return "", err
	}
	defer done()
	unknown := core.Faultf(core.CodeUnheard, "there is no task %q", word)
	task, err := findByName(ctx, c, cl, word, unknown)
	switch {
	case err == error(unknown): // the request for the word reports it
		return word, nil
	case err != nil:
		return "", err
	}
	return task.ID, nil
}

// resolveOpenName returns the ID of the only open task that is a run of the schedule word, or is the
// caller's and has that name. It returns an ID as it is.
func resolveOpenName(c *call.Call, word string) (string, error) {
	if isTaskID(word) {
		return word, nil
	}
	cl, err := c.Client()
	if err != nil {
		return "", err
	}
	m, err := call.Ask(c, func(ctx context.Context) (meanings, error) { return meaningsOf(ctx, cl, word) })
	if err != nil {
		return "", err
	}
	var ids []string
	for _, user := range m.caller.Users() {
		own, err := openTasks(c, cl, client.TaskQuery{Name: word, By: user})
		if err != nil {
			return "", err
		}
		ids = append(ids, own...)
	}
	if m.own == nil { // otherwise the name means the caller's task, even if that has ended
		runs, err := openTasks(c, cl, client.TaskQuery{Schedule: word})
		if err != nil {
			return "", err
		}
		ids = slices.Compact(slices.Sorted(slices.Values(append(ids, runs...))))
	}
	if len(ids) == 0 && m.own != nil && m.schedule != nil {
		return "", core.Faultf(core.CodeUnheard, "your task %.80q has ended, and the schedule with that name is another user's", word).
			WithHint("to cancel a run of the schedule, give its ID: %s lists them", shellwords.Join("hb", "schedule", "show", word))
	}
	if len(ids) == 0 && m.own != nil {
		return "", core.Faultf(core.CodeUnheard, "your task %.80q has ended, or is being cancelled already", word)
	}
	switch len(ids) {
	case 0:
		return "", core.Faultf(core.CodeUnheard, "%.80q is no task ID, no open task of yours, and no schedule with an open run", word).
			WithHint("to list the tasks with that name: %s", shellwords.Join("hb", "tasks", "--name", word))
	case 1:
		return ids[0], nil
	}
	return "", call.Usagef("%s was not cancelled, because it names %d open tasks: %s", word, len(ids), hostlist.Some(ids)).
		WithHint("choose by ID, as in hb task cancel %s", ids[0])
}

// findByName returns the task that a name stands for. unheard is the error of looking it up as an ID.
//
// A name means the caller's schedule, or else the caller's last task with that name, or else the schedule of another
// user. Only without owners_only can it also mean another user's task.
func findByName(ctx context.Context, c *call.Call, cl *client.Client, name string, unheard error) (*api.Task, error) {
	fault, ok := errors.AsType[*core.Fault](unheard)
	if !ok || fault.Code != core.CodeUnheard || name == "" {
		return nil, unheard
	}
	m, err := meaningsOf(ctx, cl, name)
	if err != nil {
		return nil, err
	}
	if m.own != nil {
		if m.schedule != nil && !c.Quiet {
			c.Console().Warn(fmt.Sprintf("%s means your own task, and not the schedule of %s", name, render.Text(m.schedule.By)),
				"to list the runs of the schedule: "+shellwords.Join("hb", "schedule", "show", name))
		}
		return cl.Task(ctx, m.own.ID)
	}
	if m.schedule != nil {
		if m.schedule.Task == nil {
			return nil, core.Faultf(core.CodeUnheard, "the schedule %s has made no task yet", name)
		}
		return cl.Task(ctx, *m.schedule.Task)
	}
	other, err := newestTask(ctx, cl, client.TaskQuery{Name: name})
	switch {
	case err != nil:
		return nil, err
	case other == nil && fault.Cause == core.CauseNoSuchTask:
		return nil, core.Faultf(core.CodeUnheard, "there is no task ID or schedule %q", name).
			WithHint("%s lists the tasks with that name", shellwords.Join("hb", "tasks", "--name", name))
	case other == nil:
		return nil, unheard
	case m.caller.OwnersOnly:
		return nil, core.Faultf(core.CodeUnheard, "you have no task with the name %q", name).
			WithHint("the last task with that name is from %s; if you mean it, give its ID: %s", render.Text(other.By), other.ID)
	}
	return cl.Task(ctx, other.ID)
}

// meanings are the jobs that a name can stand for.
type meanings struct {
	caller   *api.Caller
	schedule *api.Schedule // of any user; nil if there is none
	own      *api.TaskRow  // the caller's last task with the name; nil if there is none, or the schedule is the caller's
}

// meaningsOf looks up a name.
func meaningsOf(ctx context.Context, cl *client.Client, name string) (m meanings, err error) {
	if m.caller, err = cl.Caller(ctx); err != nil {
		return m, err
	}
	schedule, err := cl.Schedule(ctx, name)
	if isUnanswered(err) {
		return m, err
	}
	if err == nil {
		m.schedule = schedule
	}
	if m.schedule != nil && ownsSchedule(m.caller, m.schedule) {
		return m, nil
	}
	for _, user := range m.caller.Users() {
		task, err := newestTask(ctx, cl, client.TaskQuery{Name: name, By: user})
		if err != nil {
			return m, err
		}
		if task != nil && (m.own == nil || isNewer(task, m.own)) {
			m.own = task
		}
	}
	if m.own != nil && render.Text(m.own.Schedule) == name { // the caller has started or retried a run of the schedule
		m.own = nil
	}
	return m, nil
}

// isNewer reports whether a is known to have been submitted after b.
func isNewer(a, b *api.TaskRow) bool {
	return a.Submitted != nil && b.Submitted != nil && a.Submitted.After(*b.Submitted)
}

// ownsSchedule reports whether a schedule counts as the caller's. Administrators share their schedules, and without
// owners_only all users do.
func ownsSchedule(caller *api.Caller, sc *api.Schedule) bool {
	return !sc.Foreign || slices.Contains(caller.Users(), ledger.UserOf(render.Text(sc.By)))
}

// newestTask returns the last task that matches a query, or nil.
func newestTask(ctx context.Context, cl *client.Client, q client.TaskQuery) (*api.TaskRow, error) {
	q.Newest = 1
	page, err := cl.TaskPage(ctx, q)
	if err != nil || len(page.Tasks) == 0 {
		return nil, err
	}
	return &page.Tasks[0], nil
}

// isUnanswered reports whether err means that a lookup got no answer, so the name may still exist.
func isUnanswered(err error) bool {
	return client.IsTemporary(err) || errors.Is(err, core.CodeError(core.CodeIO)) || errors.Is(err, context.Canceled)
}
