package tasks

import (
	"context"
	"errors"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/core"
	"hb/core/client"
)

// upload sends the files and input of a job, with a progress bar. If the caller will wait for
// the task, a failure has the exit code 125.
func upload(c *call.Call, cl *client.Client, job *client.Job, wait bool) error {
	var bar *console.Transfer
	var size int64
	job.Progress = func(n int64) client.Progress {
		bar, size = c.Console().NewTransfer("sent", n), n
		return bar
	}
	return c.Interruptible(func(ctx context.Context) error {
		err := cl.Upload(ctx, job)
		fault, ok := errors.AsType[*core.Fault](err)
		if ok && size > 0 && !bar.Begun() && (fault.Code == core.CodeBadInput || fault.Code == core.CodeBusy) {
			err = &core.Fault{Code: fault.Code, Message: render.Size(size) + " would be sent: " + fault.Message, Hint: fault.Hint}
		}
		if wait && (bar != nil || len(job.Send) == 0) { // a local file that is missing keeps its own code
			return follow.OwnFailure(err)
		}
		return err
	})
}

// runJob submits an uploaded job, and prints its output until it ends.
func runJob(c *call.Call, cl *client.Client, job *client.Job, o follow.Options) error {
	ctx, cancel := c.WaitContext()
	defer cancel()
	return follow.Run(ctx, c.Console(), cl, job, o)
}
