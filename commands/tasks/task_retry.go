package tasks

import "hb/commands/call"

func runTaskRetry(c *call.Call) error {
	id, err := taskArg(c)
	if err != nil {
		return err
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	var only []uint32
	if c.IsSet("only") {
		if only, err = parseNumbers(c.String("only")); err != nil {
			return err
		}
	}
	got, err := cl.RetryElements(ctx, id, c.Bool("failed"), only)
	if err != nil {
		return err
	}
	warnOfDroppedOrder(ctx, c, cl, id)
	return printSubmitted(c, got)
}

const retryHelp = `Submits an ended task once more, as a new task with the same content, and prints
the new ID. The new task has no --key and waits for no other tasks. hb refuses a
task that has not ended (exit code 1). The files that --send sent with a task
are kept until it expires, if there is room on disk; without them, hb tasks
retry exits 66. The retry of a schedule's task counts as a run of that schedule,
except with --only alone.

With --failed, hb runs only those elements of a task (--each, --array, --all)
again that did not succeed or never started, with the same numbers and lines. It
leaves out elements that may still run because their member was lost. If there
is nothing to run again, it exits 1. --only is for elements whose files are
lost: hb fetch prints that command.

The N of ID.N counts the elements of the new task from 1, whatever their numbers
were; hb tasks show ID says which is which.`
