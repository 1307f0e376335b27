package commands

import (
	"cmp"
	"context"
	"errors"
	"math"

	"github.com/urfave/cli/v2"

	"hb/commands/console"
	"hb/commands/follow"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

func logsCommand() *cli.Command {
	return &cli.Command{
		Name:      "logs",
		Usage:     "print the output of a task",
		ArgsUsage: "ID|SCHEDULE",
		Description: `Prints what a task has written so far, whichever member runs it: its stdout on
stdout and its stderr on stderr, for all its attempts. Given the name of a
schedule, it prints the output of the schedule's last task. With -f it goes on
until the task ends; ^C ends hb logs, never the task.

A task on many members (--all) or with many elements (--array) prints the output
of all, with the same labels as in hb run; ID.N selects element N. With --each,
the output of the lines that have ended appears in their order.

The member that ran the task keeps its output for two weeks after the end, or as
long as [output] in its hb.toml(5) says. If all output takes more than a tenth
of the disk, or leaves less than 15 % of it free, the member deletes the oldest
output sooner, but none within an hour, and that of failed tasks last. A single
attempt may use a quarter of this space; of a longer output hb keeps the
beginning and the end. If some output is missing, hb logs exits 125.

hb logs and hb tasks logs are the same.

Examples:

    id=$(hb submit -- uname -a)
    hb logs -f $id`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing until the task has ended"},
			&cli.UintFlag{Name: "tail", Aliases: []string{"n"}, Usage: "print only the last `N` lines of stdout, and of stderr"},
			&cli.BoolFlag{Name: "no-reconnect", Usage: "end when the node stops, instead of waiting for its restart"},
		},
		Action: plainWords(1, runLogs),
	}
}

func runLogs(c *call) error {
	if !c.IsSet("tail") {
		return printAllLogs(c)
	}
	if c.Bool("follow") {
		return usage("--tail and --follow exclude each other")
	}
	stdout := &lastLinesWriter{out: c.console().Verbatim(), most: int(min(c.Uint("tail"), math.MaxInt32))}
	stderr := &lastLinesWriter{out: c.stderr, most: stdout.most}
	c.stdout, c.stderr = stdout, stderr
	err := printAllLogs(c)
	return cmp.Or(stdout.flush(), stderr.flush(), err)
}

func printAllLogs(c *call) error {
	id, err := taskWord(c)
	if err != nil {
		return err
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	cl.NoReconnect = c.Bool("no-reconnect")
	ctx, cancel := c.waitContext()
	defer cancel()
	o := follow.LogOptions{Follow: c.Bool("follow"), LastAttempt: c.Bool("last-attempt"), Resolve: lastOf}
	if !o.Follow {
		if o.Timeout, err = c.answerLimit(answerTime); err != nil {
			return err
		}
		ctx = c.Context.Context
	}
	ctx = c.whileRead(ctx)
	err = follow.Logs(ctx, c.console(), cl, id, o)
	if errors.Is(context.Cause(ctx), console.ErrUnread) {
		return console.ErrUnread
	}
	return err
}

// lastOf is the last task of a schedule, if what nobody knows as a task is the name of one.
func lastOf(ctx context.Context, cl *client.Client, name string, unheard error) (*api.Task, error) {
	var fault *core.Fault
	if !errors.As(unheard, &fault) || fault.Code != core.CodeUnheard {
		return nil, unheard
	}
	schedule, err := cl.Schedule(ctx, name)
	switch {
	case err != nil:
		return nil, unheard
	case schedule.Task == nil:
		return nil, core.Faultf(core.CodeUnheard, "the schedule %s has made no task yet", name)
	}
	return cl.Task(ctx, *schedule.Task)
}
