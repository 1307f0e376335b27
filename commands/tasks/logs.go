package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// LogsCommand returns the command hb logs.
func LogsCommand() *cli.Command {
	return &cli.Command{
		Name:      "logs",
		Usage:     "print the output of a task",
		ArgsUsage: "ID|SCHEDULE|NAME",
		Description: `Prints what the last attempt of a task has written so far, wherever it ran. The
task's stdout goes to stdout, and its stderr to stderr. With -f, hb keeps
printing until the task ends. ^C stops the printing, never the task.

If another attempt begins during -f, a file or a pipe still gets the stdout of
only one attempt. The rules are those under OUTPUT in hb help run. So if the
task has --retries, its stdout comes only when it has ended. To see every
attempt, and all output at once, give --all-attempts.

Instead of an ID you can give the name of a schedule. hb then prints the output
of the last run, and warns on stderr if that run failed. You can also give the
name of your own tasks, for the output of the last of them. hb help task show
says which job counts if several have the name.

If the task has --all or --array, hb prints the output of all elements, and
labels each line with its element. -N leaves the labels out, which binary output
needs. For a list (--each), hb prints only the last attempt of each element that
has ended, in the list's order. To see all attempts of element N, give ID.N and
--all-attempts.

The member that ran the task keeps the output for two weeks after the task has
ended. To change that time, submit the task with --keep, or set "keep" under
[output] in the member's hb.toml(5). If a task's elements run on a worker,
--keep can lengthen the time on that worker, but not shorten it.

A member deletes old output early if output fills over 10 % of its disk while
less than 20 % is free, or if the disk is nearly full. The member begins with the
job that uses the most space; hb-design(7) has the rules.

If the output of one attempt exceeds 2.5 % of the disk, hb keeps only the
beginning and the end. hb logs exits 125 if output was cut in this way, or if
any output of the last attempt is missing. If the machine of an earlier attempt
is down, --all-attempts omits that attempt's output, and says so on stderr. It
gives no such warning if the machine has left the cluster, or if it prints all
elements of a task.

If a task ran on a worker or has --replicate, its output is also copied to other
members. You can then read the output while the task's machine is down or gone.
hb leave makes such copies of all output on its member.

Without a majority of the voters, hb still prints the output of a task that has
ended, if you give its ID and a machine that has the output can be reached. For
a name, or a task that has not ended, add --stale. hb then takes the last run
that this node knows of.

The output of a task is always its own. If the task was retried, hb names the
newest retry on stderr.

hb logs and hb task logs are the same.

Examples:

    id=$(hb submit -- uname -a)
    hb logs -f $id
    hb task logs --stale $id`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing until the task has ended"},
			&cli.UintFlag{Name: "tail", Aliases: []string{"n"}, Usage: "print only the last `N` lines of stdout, and of stderr, for each element; with --follow, also all later ones"},
			&cli.BoolFlag{Name: "all-attempts", Usage: "print the output of every attempt, one after another"},
			&cli.BoolFlag{Name: "no-names", Aliases: []string{"N"}, Usage: "print the output as it is, without the name of its machine in front of each line"},
			&cli.BoolFlag{Name: "no-reconnect", Usage: "end when the node stops, instead of waiting for its restart"},
			staleFlag(),
		},
		Action: call.PlainAction(1, withStale(runLogs)),
	}
}

func runLogs(c *call.Call) error {
	id, err := taskArg(c)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	cl.NoReconnect = c.Bool("no-reconnect")
	ctx, cancel := c.WaitContext()
	defer cancel()
	var run *api.Task // of a schedule or a name
	resolve := func(ctx context.Context, cl *client.Client, name string, unheard error) (_ *api.Task, err error) {
		run, err = findByName(ctx, c, cl, name, unheard)
		return run, hintAtJournal(ctx, cl, name, err)
	}
	o := follow.LogOptions{Follow: c.Bool("follow"), AllAttempts: c.Bool("all-attempts"), NoNames: c.Bool("no-names"), Resolve: resolve}
	if c.IsSet("tail") {
		o.Tail = new(int(min(c.Uint("tail"), math.MaxInt32)))
	}
	if !o.Follow {
		if o.Timeout, err = c.Timeout(call.RequestTimeout); err != nil {
			return err
		}
		ctx = c.Context.Context
	}
	ctx = c.WhileStdoutOpen(ctx)
	err = follow.Logs(ctx, c.Console(), cl, id, o)
	if errors.Is(context.Cause(ctx), console.ErrUnread) {
		return console.ErrUnread
	}
	if run != nil && !c.Quiet {
		if o.Follow && run.Ended == nil {
			if ended, err := cl.Task(ctx, run.ID); err == nil {
				run = ended
			}
		}
		warnOfRun(c, id, run)
	}
	return err
}

// hintAtJournal points to the journal if err says that a name is no task's, and a member has that name.
func hintAtJournal(ctx context.Context, cl *client.Client, name string, err error) error {
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok || fault.Code != core.CodeUnheard {
		return err
	}
	if members, listErr := cl.Members(ctx); listErr != nil || !call.HasMember(members, name) {
		return err
	}
	return fault.WithHint("%s is a member, and its node logs to the journal: hb exec --on %[1]s -- journalctl -u hb", name)
}

// warnOfRun says if the output of a schedule's last run may be incomplete.
func warnOfRun(c *call.Call, schedule string, run *api.Task) {
	what := "has not ended"
	switch {
	case run.Status == api.Succeeded:
		return
	case run.Ended != nil && run.Status == api.Cancelled:
		what = "was cancelled"
	case run.Ended != nil:
		what = "failed (" + cmp.Or(render.Text(run.Reason), run.Status) + ")"
	}
	fmt.Fprintf(c.Stderr, "hb: the last run of %s, task %s, %s\n", render.Safe(schedule), run.ID, render.Safe(what))
}
