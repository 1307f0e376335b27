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
		Description: `Lets a task that has ended expire now. Every member deletes its record, its
output and the files that it left. The files that were sent with it go a day
later, unless another task has them too. Its --key stays taken for its usual
time. Only the submitter or an administrator may delete a task. Root can still
find its command and the last 4 KiB of each stream in the files of the log and
the journal until hb replaces them, so change a password that it has printed.

A member that is down deletes its part when it is back. If it stays away so
long that it needs a snapshot, it keeps that part until the usual expiry. hb
names a worker that is down, and this member repeats the deletion there when the
worker is back.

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
