package tasks

import (
	"context"
	"strings"

	"hb/commands/call"
	"hb/commands/tasks/follow"
	"hb/commands/tasks/taskopt"
	"hb/core/api"
	"hb/core/client"
)

func runTaskRetry(c *call.Call) error {
	body, err := retryBody(c)
	if err != nil {
		return err
	}
	id, err := taskArg(c)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	ctx, done, err := c.CopyContext()
	if err != nil {
		return err
	}
	defer done()
	copying, end := follow.ShowCopying(ctx, c.Console())
	got, err := cl.RetryWith(copying, id, body)
	end()
	if err != nil {
		return follow.ExplainOpen(ctx, cl, id, err)
	}
	if old, err := cl.Task(ctx, id); err == nil {
		warnOfDroppedOrder(ctx, c, cl, old, got.Task)
		follow.NoteSentFiles(c.Console(), old)
	}
	return printSubmitted(c, got)
}

// warnOfDroppedOrder warns if a node of hb 0.12 has made a retry that ignores the order of the old task.
func warnOfDroppedOrder(ctx context.Context, c *call.Call, cl *client.Client, old *api.Task, id string) {
	if old.Status != api.Cancelled || len(old.After) == 0 || len(old.Attempts)+len(old.Elements) > 0 {
		return
	}
	retry, err := cl.Task(ctx, id)
	if err == nil && retry.RetryOf == "" && len(retry.After) == 0 {
		c.Warn("the new task starts at once: it does not wait for "+strings.Join(old.After, ", "), "a retry keeps the order once all members run hb 0.13")
	}
}

// retryBody reads the flags of hb task retry.
func retryBody(c *call.Call) (body api.RetryBody, err error) {
	var o taskopt.Options
	var only string
	fields := o.Fields()
	fields["failed"], fields["only"] = &body.Failed, &only
	if o.Given, err = taskopt.ReadFlags(c, fields); err != nil {
		return body, err
	}
	if o.Given["only"] {
		if body.Elements, err = parseNumbers(only); err != nil {
			return body, err
		}
	}
	body.Change, err = o.RetryChange(c.Console())
	return body, err
}

const retryHelp = `Submits a copy of a task that has ended, and prints the new ID. The new task
does not inherit --key, --after-ended or the start time from the old one. If the
task has not ended, hb exits 1.

The old ID leads to the retry: hb fetch and --from take its results, --after
accepts its success, and hb task show links both tasks. The old task keeps its
own status and output, so wait for the new ID, and cancel that. Only the retries
of the task's owner or of an administrator count.

A retry keeps the order of --after and --from. It waits for the newest retries
of the tasks that the old one has waited for. If one of those has ended without
success, hb exits 1 and starts nothing. A task that has expired does not count,
unless --from needs its files; hb then exits 66.

The retry uses the files of --send as they were first sent. If you have repaired
a file since, repeat the original command for that file instead. hb keeps sent
files until the old task expires, unless the disk runs short of space. If the
files are gone, hb exits 66.

If you own the old task or are an administrator, you can override some of its
options with flags. --need changes only the resources that you name. For
example, if the task had gpu=1, it still has that GPU after --need mem=32G. The
value 0 removes a reservation or a limit, as in --need gpu=0, --time-limit 0 or
--parallel 0.

--failed runs only what has not succeeded, in the task or in one of its retries,
and is not being repeated already. For a task with elements (--each, --array or
--all), those are single elements. hb skips an element whose result is unknown,
because that element may still be running on a member that hb cannot reach. If
one retry is already repeating all the rest, hb prints the ID of that retry.
Otherwise, if there is nothing to run again, hb exits 1.

--failed also resumes a pipeline, if you give it the ID of the last stage. It
first repeats what has failed of the tasks that this stage has waited for with
--after or --from, and of those before them, and names these retries on stderr.
It repeats only your own tasks in this way. If one belongs to another user or
has an unknown result, hb exits 1 and starts nothing. Flags such as --time-limit
change only the task that you name. An earlier task keeps the limits of its
newest retry. To give it more, retry it first. The stages of a pipeline that
have not begun keep the time of their --at or --in.

--only runs the elements that you list, even if they have succeeded. Use it when
their files are lost.

The elements of a retry get new IDs, counted from 1. For example, if you retry
only element 7, its new ID is NEWID.1. But HB_ARRAY_INDEX and {#} are still 7,
and hb fetch still puts the element's files into 7/. With --each, the retried
element gets the same input line as before. In "hb task show NEWID", the column
ITEM shows that line. For an array, ITEM shows the element's original number.

If you retry a run of a schedule, the schedule records the retry's success or
failure as its own. The exception is a retry with --only but without --failed.
The schedule ignores that retry, because a few chosen elements do not show
whether the whole run has succeeded.

With --failed, hb also avoids members that may have caused the failures. For a
single task, hb prefers a member other than the one where the task failed. For a
task with elements, hb checks whether most failures happened on a few members.
If so, the elements wait up to ten minutes for a slot on another member. After
that, any member may run them. If all the other members are down or drained, the
elements do not wait.`
