package tasks

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

func deleteCommand() *cli.Command {
	return &cli.Command{
		Name: "delete", Usage: "delete an ended task with its output and files", ArgsUsage: "ID", Action: call.PlainAction(1, runTaskDelete),
		Description: `Lets a task that has ended expire now. Every member deletes its record, its
output and the files that it left. The files that were sent with it go a day
later, unless another task has them too. Its --key stays taken for its usual
time. Only the submitter or an administrator may delete a task.

A member that is down deletes its part when it is back. If it stays away so
long that it needs a snapshot, it keeps that part until the usual expiry. So does a
worker.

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
	if err == nil && ranOnWorker(ctx, cl, task) {
		c.Warn("workers keep their part of the output and files until the usual expiry", "keep under [output] in their hb.toml sets that")
	}
	if err != nil || !c.IsJSON() {
		return err
	}
	return render.JSON(c.Stdout, task)
}

// ranOnWorker reports whether a worker had an attempt or an element of a task.
func ranOnWorker(ctx context.Context, cl *client.Client, t *api.Task) bool {
	list, err := cl.Members(ctx)
	return t.Pool != "" || err == nil && slices.ContainsFunc(list.Workers, func(w api.Member) bool {
		return slices.ContainsFunc(t.Attempts, func(a api.Attempt) bool { return a.Node == w.Name }) ||
			slices.ContainsFunc(t.Elements, func(e api.Element) bool { return render.Text(e.Node) == w.Name })
	})
}
