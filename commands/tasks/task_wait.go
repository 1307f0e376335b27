package tasks

import (
	"context"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/tasks/follow"
)

// runTaskWait waits for each task, and exits with the code of the first that did not succeed.
func runTaskWait(c *call.Call) error {
	if len(c.Words) == 0 {
		_, err := taskArg(c)
		return err
	}
	ctx, cancel := c.WaitContext()
	defer cancel()
	var first error
	for _, word := range c.Words {
		id, err := resolveID(c, word)
		if err == nil {
			id, err = resolveName(c, id)
			err = follow.OwnFailure(err)
		}
		if err == nil {
			err = waitForTask(ctx, c, id)
		}
		if first == nil {
			first = err
		} else if err != nil && ctx.Err() == nil {
			console.Report(c.Stderr, err, c.Quiet)
		}
		if first != nil && ctx.Err() != nil {
			break
		}
	}
	return first
}

func waitForTask(ctx context.Context, c *call.Call, id string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	return follow.Wait(ctx, c.Console(), cl, id)
}
