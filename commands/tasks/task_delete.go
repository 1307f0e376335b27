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
deletes the task's record, output and result files. Files that you sent with
--send are deleted within a day, unless another task uses them too. The cluster
still remembers the task's --key until that key expires (see hb help submit).
Only the submitter or an administrator may delete a task.

If the task has printed a password, change that password. After the deletion,
root can still find the command and the last 4 KiB of stdout and stderr in the
data directory. They stay there until hb rewrites its replicated log and the
files in journal/.

A member or worker that is down deletes the task's data when it comes back. But
after a long outage, a member may never learn of the deletion. That member keeps
the data until the task would have expired. hb deletes nothing on a machine that
has left the cluster.

Examples:

    hb task delete $id`,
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
