package tasks

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/text/hostlist"
)

func deleteCommand() *cli.Command {
	return &cli.Command{
		Name: "delete", Usage: "delete an ended task with its output and files", ArgsUsage: "ID", Action: call.PlainAction(1, runTaskDelete),
		Description: `Deletes a task that has ended, without waiting for it to expire. Every member
deletes the task's record, its output and the files that it left. The files that
were sent with the task are deleted a day later, unless another task has them
too. Deleting a task does not free its --key: the key expires at the usual time.
Only the submitter or an administrator may delete a task.

If the task has printed a password, change that password. The deletion does not
erase the task at once from the replicated log, or from the directory journal/
in the data directory. Until hb rewrites these files, root can still find the
task's command there, and the last 4 KiB of its stdout and stderr.

A member that is down deletes the task's data when it comes back. But after a
long absence it may miss the deletion, and then keeps the data until the task
would have expired. If a worker is down, this node sends it the deletion when it
returns. hb deletes nothing on a machine that has left the cluster.

Examples:

    hb tasks delete $id`,
	}
}

func runTaskDelete(c *call.Call) error {
	id, err := taskArg(c)
	if err != nil {
		return err
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	task, err := cl.DeleteTask(ctx, id)
	if err == nil && len(task.KeptOn) > 0 {
		c.Warn("the task is deleted, but its output and files are still on "+render.Safe(hostlist.Some(task.KeptOn)),
			"this member repeats the deletion when such a worker is up again")
	}
	if err != nil || !c.IsJSON() {
		return err
	}
	return render.JSON(c.Stdout, task)
}
