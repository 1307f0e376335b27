package tasks

import (
	"context"
	"errors"
	"os"
	"slices"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// upload sends the files and input of a job, with a progress bar. If the caller will wait for
// the task, a failure has the exit code 125.
func upload(c *call.Call, cl *client.Client, job *client.Job, wait bool) error {
	if fault := checkArguments(&job.Spec); fault != nil {
		if job.Spec.Exec { // it has no --each
			fault = fault.WithHint("divide the arguments among several calls of hb exec")
		}
		if wait {
			return follow.OwnFailure(fault)
		}
		return fault
	}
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

// noteChanged names the files of a line that have changed during the upload.
func noteChanged(c *console.Console, job *client.Job, line uint32, paths []string) {
	for _, path := range paths[:min(len(paths), maxNamed)] {
		name := render.Safe(render.ValidUTF8([]byte(path)))
		what := "changed"
		if _, err := os.Lstat(path); err != nil {
			what = "disappeared"
		}
		c.Notef("hb: %s %s while hb sent it, so the line %s will not run", name, what, render.Safe(follow.LineLabel(job, line)))
	}
	if len(paths) > maxNamed {
		c.Notef("hb: %s of that line changed, too", render.Plural(len(paths)-maxNamed, "more file"))
	}
}

// copyContext is Call.CopyContext with a progress bar, which ends with the context.
func copyContext(c *call.Call) (context.Context, context.CancelFunc, error) {
	ctx, cancel, err := c.CopyContext()
	if err != nil {
		return nil, nil, err
	}
	ctx, end := follow.ShowCopying(ctx, c.Console())
	return ctx, func() {
		cancel()
		end()
	}, nil
}

// checkArguments refuses a command line that no node would accept, so that its files are not sent in vain.
func checkArguments(spec *api.Spec) *core.Fault {
	if n := len(spec.Argv) + len(spec.Args); n > api.MaxValues {
		return core.Faultf(core.CodeBadInput, "the command has too many words (%d; limit %d)", n, api.MaxValues).
			WithHint("to run it once for each argument, give them to --each as lines")
	}
	// The exact size needs protobuf's tables, whose set-up would add a tenth to a short hb run.
	const maxFraming = 8 // bytes that encode one word's field and length
	most := 0
	for _, word := range slices.Concat(spec.Argv, spec.Args) {
		most += len(word) + maxFraming
	}
	if most <= ledger.MaxSpecBytes {
		return nil
	}
	return ledger.CheckSize(&wire.Spec{Argv: spec.Argv, Args: spec.Args}, ledger.MaxSpecBytes)
}

// runJob submits an uploaded job, and prints its output until it ends.
func runJob(c *call.Call, cl *client.Client, job *client.Job, o follow.Options) error {
	ctx, cancel := c.WaitContext()
	defer cancel()
	job.Spec.NoTruncate = job.Spec.NoTruncate || follow.ReadsOutput(c.Console())
	return follow.Run(deferCopies(ctx, c), c.Console(), cl, job, o)
}

// deferCopies returns the context with which a command submits and follows its task. Only hb run lets the
// task start before other members have its files.
func deferCopies(ctx context.Context, c *call.Call) context.Context {
	if c.Command.Name != "run" {
		return ctx
	}
	return client.WithDeferredCopies(ctx)
}
