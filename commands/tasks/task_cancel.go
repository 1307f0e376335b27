package tasks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// cancelsAtOnce is how many cancellations are under way at a time, so that they share entries of
// the log.
const cancelsAtOnce = 32

// cancelByUser cancels the open tasks of a user, and prints those that it has cancelled.
func cancelByUser(c *call.Call, user string) error {
	if user == "" || len(c.Words) > 0 {
		return call.Usagef("hb task cancel takes either IDs or --by with the name of a user")
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	open, err := openTasks(c, cl, client.TaskQuery{By: user})
	if err != nil {
		return err
	}
	if len(open) == 0 && !c.Quiet {
		fmt.Fprintf(c.Stderr, "hb: %s has no open tasks\n", render.Safe(user))
	}
	slices.Reverse(open) // the newest first, or each would start as the one before it ends
	for batch := range slices.Chunk(open, cancelsAtOnce) {
		if err := cancelBatch(c, cl, batch); err != nil {
			return err
		}
	}
	return nil
}

// openTasks returns the IDs of the tasks that match q and can be cancelled, oldest first.
func openTasks(c *call.Call, cl *client.Client, q client.TaskQuery) (ids []string, err error) {
	q.Status = []string{api.Held, api.Queued, api.Assigned, api.Running}
	for {
		page, err := call.Ask(c, func(ctx context.Context) (*api.Tasks, error) { return cl.TaskPage(ctx, q) })
		if err != nil {
			return nil, err
		}
		for _, t := range page.Tasks {
			ids = append(ids, t.ID)
		}
		if page.Next == nil {
			return ids, nil
		}
		q.After = *page.Next
	}
}

// cancelBatch cancels tasks concurrently. One that has ended meanwhile is no error.
func cancelBatch(c *call.Call, cl *client.Client, ids []string) error {
	ctx, done, err := c.RequestContext()
	if err != nil {
		return err
	}
	defer done()
	tasks, errs := make([]*api.Task, len(ids)), make([]error, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() { tasks[i], errs[i] = cl.Cancel(ctx, id) })
	}
	all.Wait()
	var failed error
	for i, err := range errs {
		var fault *core.Fault
		switch {
		case errors.As(err, &fault) && (fault.Code == core.CodeNo || fault.Code == core.CodeUnheard):
			continue
		case err == nil && c.IsJSON():
			err = render.JSON(c.Stdout, tasks[i])
		case err == nil:
			_, err = fmt.Fprintln(c.Stdout, tasks[i].ID)
		}
		if err != nil {
			failed = err
		}
	}
	return failed
}

// maxUnanswered is the number of consecutive unanswered cancellations after which hb gives up.
const maxUnanswered = 3

// runTaskCancel cancels each task, and continues after an error.
func runTaskCancel(c *call.Call) error {
	if c.IsSet("by") {
		return cancelByUser(c, c.String("by"))
	}
	var failed error
	if len(c.Words) == 0 {
		_, failed = taskArg(c)
	}
	unanswered := 0
	for i, word := range c.Words {
		id, err := resolveID(c, word)
		if err == nil {
			id, err = resolveOpenName(c, id)
		}
		if err == nil {
			err = showTask(c, id, func(ctx context.Context, cl *client.Client, id string) (*api.Task, error) {
				return cl.Cancel(ctx, id)
			})
		}
		if err == nil {
			unanswered = 0
			continue
		}
		failed = err
		rest := c.Words[i+1:]
		if len(rest) == 0 {
			break
		}
		code := console.Report(c.Stderr, err, c.Quiet)
		if !console.EndsCommand(err) {
			continue
		}
		// An election can cause one unanswered request. After several, the remaining IDs would probably time out, too.
		unanswered++
		if unanswered == maxUnanswered {
			c.Console().Notef("hb: did not try to cancel %s, from %s on", render.Plural(len(rest), "more task"), render.Safe(rest[0]))
			return call.Exit(code)
		}
	}
	return failed
}
