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
the new ID. The new task has no --key and waits for no other tasks. hb refuses a
task that has not ended (exit code 1). The files that --send sent with a task
are kept until it expires, if there is room on disk; without them, hb tasks
retry exits 66. The retry of a schedule's task counts as a run of that schedule,
except with --only alone.

The task's owner and administrators can replace some of its options; all others
stay. --need changes only the amounts that it names. A need, --time-limit or
--parallel of 0 removes it.

With --failed, hb runs only those elements of a task (--each, --array, --all)
again that did not succeed or never started, with the same numbers and lines. It
leaves out elements that may still run because their member was lost. If there
is nothing to run again, it exits 1. --only is for elements whose files are
lost: hb fetch prints that command.

If the failures gathered on some members, which hb tasks show names, the
elements of --failed wait up to ten minutes for the other members. A single task
prefers another member to the one on which it failed.

The N of ID.N counts the elements of the new task from 1, whatever their numbers
were; hb tasks show ID says which is which.`
