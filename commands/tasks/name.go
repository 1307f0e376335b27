package tasks

import (
	"context"
	"errors"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// isTaskID reports whether a word is the whole ID of a task or an element.
func isTaskID(word string) bool {
	id, _, _ := strings.Cut(word, ".")
	_, err := core.ParseTaskID(id)
	return err == nil
}

// resolveName returns the ID of the last run of a schedule, or else of the last task with that name. It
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
	caller, err := call.Ask(c, cl.Caller)
	if err != nil {
		return "", err
	}
	own, err := openTasks(c, cl, client.TaskQuery{Name: word, By: caller.User})
	if err != nil {
		return "", err
	}
	runs, err := openTasks(c, cl, client.TaskQuery{Schedule: word})
	if err != nil {
		return "", err
	}
	ids := slices.Compact(slices.Sorted(slices.Values(append(own, runs...))))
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
func findByName(ctx context.Context, c *call.Call, cl *client.Client, name string, unheard error) (*api.Task, error) {
	task, err := lastRun(ctx, cl, name, unheard)
	if errors.Is(err, client.ErrNotFound) {
		return lastNamed(ctx, c, cl, name, err)
	}
	return task, err
}

// lastRun returns the last task of a schedule, if an argument that is no task's ID names one.
func lastRun(ctx context.Context, cl *client.Client, name string, unheard error) (*api.Task, error) {
	var fault *core.Fault
	if !errors.As(unheard, &fault) || fault.Code != core.CodeUnheard {
		return nil, unheard
	}
	schedule, err := cl.Schedule(ctx, name)
	switch {
	case isUnanswered(err):
		return nil, err
	case err != nil && fault.Cause == core.CauseNoSuchTask:
		return nil, core.Faultf(core.CodeUnheard, "there is no task ID or schedule %q", name).
			WithHint("%s lists the tasks with that name", shellwords.Join("hb", "tasks", "--name", name))
	case err != nil:
		return nil, unheard
	case schedule.Task == nil:
		return nil, core.Faultf(core.CodeUnheard, "the schedule %s has made no task yet", name)
	}
	return cl.Task(ctx, *schedule.Task)
}

// lastNamed returns the last task with a name, or else notFound. A schedule of that name that has
// made no task yet is not passed over.
func lastNamed(ctx context.Context, c *call.Call, cl *client.Client, name string, notFound error) (*api.Task, error) {
	_, err := cl.Schedule(ctx, name)
	if isUnanswered(err) {
		return nil, err
	}
	if err == nil || name == "" {
		return nil, notFound
	}
	page, err := cl.TaskPage(ctx, client.TaskQuery{Name: name, Newest: 1})
	if isUnanswered(err) {
		return nil, err
	}
	if err != nil || len(page.Tasks) == 0 {
		return nil, notFound
	}
	warnOfNamesake(ctx, c.Console(), cl, name, &page.Tasks[0])
	return cl.Task(ctx, page.Tasks[0].ID)
}

// warnOfNamesake warns if the newest task with a name is another user's, and the caller has one of that name, too.
func warnOfNamesake(ctx context.Context, c *console.Console, cl *client.Client, name string, newest *api.TaskRow) {
	if c.Quiet || newest.By == nil {
		return
	}
	caller, err := cl.Caller(ctx)
	if err != nil || strings.HasPrefix(*newest.By, caller.User+"@") {
		return
	}
	own, err := cl.TaskPage(ctx, client.TaskQuery{Name: name, By: caller.User, Newest: 1})
	if err != nil || len(own.Tasks) == 0 {
		return
	}
	if id := own.Tasks[0].ID; id != newest.ID {
		c.Warn(name+" means the newest task of that name, which belongs to "+*newest.By, "for your own, give its ID: "+id)
	}
}

// isUnanswered reports whether err means that a lookup got no answer, so the name may still exist.
func isUnanswered(err error) bool {
	return client.IsTemporary(err) || errors.Is(err, core.CodeError(core.CodeIO)) || errors.Is(err, context.Canceled)
}
