package tasks

import (
	"hb/commands/call"
	"hb/commands/tasks/taskopt"
	"hb/core/api"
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
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	got, err := cl.RetryWith(ctx, id, body)
	if err != nil {
		return err
	}
	warnOfDroppedOrder(ctx, c, cl, id)
	return printSubmitted(c, got)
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

const retryHelp = `Submits an ended task once more, as a new task with the same content, and prints
the new ID. The new task has no --key and waits for no other tasks. If the task
has not ended, hb exits 1.

The files that --send sent with a task are kept until the task expires, if there
is room on disk. If these files are gone, hb tasks retry exits 66.

The task's owner and administrators can replace some of its options with the
flags below. All other options stay. --need changes only the amounts that it
names. To remove a need, --time-limit or --parallel, set it to 0.

For a task with elements (--each, --array or --all), --failed runs only the
elements that did not succeed or never started. They keep their array numbers
and lines. hb leaves out an element whose member was lost, if that element may
still be running there. If there is nothing to run again, hb exits 1.

--only runs the elements that you list, even if they have succeeded. Use it when
their files are lost; hb fetch then prints the whole command.

If you retry a task of a schedule, the new task counts as a run of that
schedule. It does not count if you give --only without --failed.

If most failures happened on certain members, hb tasks show names these members,
and the retry avoids them. The elements of --failed wait up to ten minutes for
one of the other members. A task without elements prefers another member to the
one on which it failed.

In the IDs of the new task's elements (ID.N), N counts from 1 again, whatever
the N of the old elements was. hb tasks show ID says which element is which.`
