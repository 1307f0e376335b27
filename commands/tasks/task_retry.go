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
the new ID. The new task does not inherit --key, --after or --after-ended from
the old one. If the task has not ended, hb exits 1.

hb keeps a task's --send files until the task expires, if there is room on disk.
If these files are gone, hb tasks retry exits 66.

The task's owner and administrators can replace some of its options with the
flags below. All other options stay. --need changes only the resources that you
name: --need mem=32G keeps the task's gpu=1. The value 0 removes a reservation
or a limit, as in --need gpu=0, --time-limit 0 or --parallel 0.

For a task with elements (--each, --array or --all), --failed runs only the
elements that did not succeed or never started. hb skips an element that may
still be running on a member that the cluster has lost contact with. If there is
nothing to run again, hb exits 1.

--only runs the elements that you list, even if they have succeeded. Use it when
their files are lost.

The elements of a retry get new IDs, counted from 1. If you retry only element
7, it becomes NEWID.1. But it keeps its line of --each, and it is still number 7
in HB_ARRAY_INDEX, in {#} and in the name of its fetched directory. To see the
line or array number of each element, run hb tasks show NEWID, and look at the
column ITEM.

If you retry a task of a schedule, the new task counts as a run of that
schedule. The exception is a retry with --only but without --failed.

--failed also avoids the members that may be at fault. A single task prefers a
member other than the one on which it failed. If most of the failed elements ran
on a few members, the retried elements avoid those members. They wait up to ten
minutes for a slot on another member, and then take any slot.
But they do not wait if all other members are down or drained.`
