package commands

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/follow"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

func submitCommand() *cli.Command {
	return &cli.Command{
		Name:      "submit",
		Usage:     "run a command on the best member, without waiting for it",
		UsageText: "hb submit [FLAGS] -- CMD...\nhb submit [FLAGS] --script FILE [-- ARG...]\nhb submit [FLAGS] NAME [-- ARG...]",
		ArgsUsage: "NAME",
		Description: `Stores a task in the replicated log, and prints the task's ID once a majority of
the voters has the task on disk. From then on the cluster takes care of it: the
member that should finish it first runs it, and if that member fails, another
one runs it again (unless you give --once). hb logs prints its output, hb tasks
wait waits for it, and hb run does all this in one command.

--fold, --keep-order, --last-attempt and --no-truncate work only with --wait.
Without it the task remembers --fetch, and hb fetch ID copies those files later.
hb help run explains tasks by name, order, resources, --each and files.

If hb refuses the task, the exit code says why: 1 if a task that it must follow
has failed already; 65 if its --key belongs to a task with other content; 66 for
an unknown task, name or member; 75 if the cluster has no room for more tasks
now, or with --no-queue if all members that may run it are down; 77 if no member
may run it. With --wait the exit codes are those of hb run.

Examples:

    hb submit --key report-$(date +%F) --retries 3 -- df -h /`,
		Flags: grouped(append(waitingFlags(),
			&cli.BoolFlag{Name: "wait", Usage: "wait for the task, print its output, and exit with its exit code, like hb run"})),
		Action: action(1, func(c *call) error { return runSubmit(c, c.Bool("wait")) }),
	}
}

// waitingFlags are those of commands that may wait for the task that they submit.
func waitingFlags() []cli.Flag {
	return grouped(append(slices.Concat(taskFlags(), eachFlags(), orderFlags(), needFlags()), fetchFlag(), excludeFlag(),
		&cli.StringFlag{Name: "name", Usage: "call it `NAME` in lists and events, instead of by its program"},
		&cli.BoolFlag{Name: "last-attempt", Usage: "print on stdout only what the last attempt printed there, when it ends"},
		&cli.BoolFlag{Name: "no-truncate", Usage: "lose no output: if the member's disk has no room for more, pause the task until you have read it"}))
}

func taskFlags() []cli.Flag {
	return grouped([]cli.Flag{
		&cli.StringFlag{Name: "on", Usage: "run on `NODE` (a name, an ID, or @leader), or as with --all on each of a list like web[1-3],db; implies --once"},
		&cli.StringSliceFlag{Name: "where", Usage: "run only on members with the tag `TAG=VALUE`, or without it (TAG!=VALUE); if repeated, all must be true"},
		&cli.BoolFlag{Name: "once", Usage: "never run it again: if its member fails, its result is unknown"},
		&cli.UintFlag{Name: "retries", Usage: "if it fails, run it again, up to `N` times, on another member if possible"},
		&cli.DurationFlag{Name: "time-limit", Usage: "end each attempt after `DURATION` (--timeout only limits how long hb waits)"},
		&cli.StringFlag{Name: "key", Usage: "submit it only once: if you repeat the command with the same `KEY`, it means the same task"},
		&cli.StringSliceFlag{Name: "env", KeepSpace: true, Usage: "set the environment variable `K=V`; may be repeated"},
		&cli.StringFlag{Name: "cwd", Usage: "run it in `DIR` instead of /"},
		&cli.StringFlag{Name: "priority", Usage: "low, normal (default) or high; one `LEVEL` higher counts like ten minutes of waiting"},
		&cli.Float64Flag{Name: "weight", Usage: "the `SECONDS` that it takes on an average member (default: measured from earlier tasks of the same name)"},
		&cli.StringFlag{Name: "exclusive", Usage: "run only one task with this `KEY` at a time in the cluster; if its member fails, the next task waits until the lease of 10 s has ended"},
		&cli.StringFlag{Name: "prefer", Usage: "choose the member that is most `idle`, instead of the one that should finish first"},
		&cli.DurationFlag{Name: "keep", Usage: "keep its record, output, files and --key for `DURATION` after its end (default: [output] keep, 14d; the key 1d, or 7d after a failure)"},
		&cli.BoolFlag{Name: "no-queue", Usage: "refuse it if all members that may run it are down"},
		&cli.BoolFlag{Name: "block", Usage: "if the cluster has no room for more tasks now, wait until it has"},
		&cli.BoolFlag{Name: "dry-run", Usage: "print which member would run it and why, and submit nothing; with --each also each command, on stderr"},
		&cli.BoolFlag{Name: "explain", Usage: "print on stderr which members may run it, and why"},
		&cli.BoolFlag{Name: "all", Usage: "run on each member that is up now; implies --once"},
		&cli.StringFlag{Name: "array", Usage: "run `1-N` elements, each with its number in HB_ARRAY_INDEX"},
		&cli.UintFlag{Name: "parallel", Usage: "with --each, --all or --array: run at most `N` at once"},
		&cli.StringFlag{Name: "max-failures", Usage: "start no more elements after `N` failures, a number or the word all (default: all; with --parallel but without --each: 1)"},
		&cli.BoolFlag{Name: "skip-down", Usage: "with --all: do not fail because of members that are down or drained"},
		&cli.BoolFlag{Name: "rerun", Usage: "run it again if its result is unknown, despite --on, --all or run_once in hb.toml"},
		&cli.BoolFlag{Name: "fold", Usage: "with --all or --array: print equal output once, as web[1-9] (9): ..."},
		&cli.BoolFlag{Name: "drain", Usage: "with --all: run on one member after another, or --parallel N at once; drain each first, and take the leader last"},
		&cli.BoolFlag{Name: "reboot", Usage: "with --drain: reboot each member, after the command if there is one; [node] reboot in hb.toml sets how"},
		&cli.StringFlag{Name: "check", Usage: "with --drain: go on to the next member only if `COMMAND`, split at spaces, succeeds on this one; it is repeated for a minute, and only --time-limit ends one that hangs"},
		sendFlag(),
		&cli.BoolFlag{Name: "stdin", Usage: "give it hb's standard input"},
		&cli.StringFlag{Name: "on-failure", Usage: "if it fails, run `COMMAND`: a program or task name, which gets the name, status and ID of the failed task as arguments, or a command line, which finds them in $1, $2 and $3"},
		&cli.StringFlag{Name: "script", Usage: "run the local script `FILE` (-: stdin), with the words after -- as its arguments"},
	})
}

func runSubmit(c *call, wait bool) (err error) {
	o := &taskOptions{Command: c.behind, commandName: c.name(), stdin: c.App.Reader, Wait: wait}
	if o.given, err = c.readFlags(o.fields()); err != nil {
		return err
	}
	if len(c.words) > 0 {
		o.Defined = c.words[0]
	}
	job, err := o.job(c.console())
	if err != nil {
		return err
	}
	if o.Each != "" && len(job.Lines) == 0 { // not an error: ls may find nothing
		c.console().Notef("hb: the input has no lines, so there is nothing to run")
		return nil
	}
	if err := c.completeIDs(job.Spec.After, job.Spec.AfterEnded); err != nil {
		return err
	}
	if o.Drain {
		o.Follow.Turns = &api.Turns{Spec: job.Spec, Reboot: o.Reboot, Check: strings.Fields(o.Check)}
		c.warnOfQuotes("check", o.Follow.Turns.Check)
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	defer func() { c.hintAtUndefined(cl, o, err) }()
	c.warnOfUnrunnableHook(cl, o.OnFailure)
	c.warnOfUnknownTags(cl, o.Where)
	if o.Wait || o.DryRun {
		o.tellStart(c.console())
	}
	if o.DryRun {
		c.printFilled(job)
		return dryRun(c, cl, job.Spec, o.Follow.Turns)
	}
	if o.Explain {
		if err := explain(c, cl, job.Spec, o.Follow.Turns); err != nil {
			return err
		}
	}
	if err := checkFailureLine(c, cl, o.OnFailure); err != nil {
		return err
	}
	if err := c.upload(cl, job, o.Wait); err != nil {
		return err
	}
	defer c.warnOfUnreadInput(o) // by then a slow writer has written
	id := api.MintTask().String()
	job.Spec.Task = &id
	if !o.Drain {
		if job.Spec.Fetch = job.FetchPlan(); job.Spec.Fetch != nil {
			job.Spec.Fetch.Waited = o.Wait
		}
	}
	switch {
	case !o.Wait && len(o.Fetch) > 0:
		c.warnOfUnstoredPlan(cl, job)
		fallthrough
	case !o.Wait:
		return submitOnly(c, cl, job.Spec, o)
	case len(o.Fetch) == 0:
		return c.runJob(cl, job, o.Follow)
	}
	fetcher := newRunFetcher(c.console(), cl, job)
	o.Follow.Fetcher = fetcher
	return fetcher.after(c, c.runJob(cl, job, o.Follow))
}

// submitOnly submits a task, and prints its ID.
func submitOnly(c *call, cl *client.Client, spec api.Spec, o *taskOptions) error {
	block := o.Follow.Block
	limit, err := c.answerLimit(answerTime)
	if block {
		limit = 0
	} else if err != nil {
		return err
	}
	ctx, cancel := c.limited(limit)
	defer cancel()
	made, err := follow.Submit(ctx, c.console(), cl, spec, block)
	if err != nil {
		return err
	}
	if spec.At != nil && made.Task != *spec.Task {
		c.tellFirst(ctx, cl, made.Task)
	} else {
		o.tellStart(c.console())
	}
	if c.IsSet("timeout") && o.TimeLimit == 0 && !block && !c.isJSON() {
		c.console().Tipf("hb: --timeout limits only how long hb waits for the node; --time-limit limits how long the task runs")
	}
	return c.printMade(made)
}

// checkFailureLine refuses a command line for --on-failure while the cluster has members
// that would take it for the name of one program.
func checkFailureLine(c *call, cl *client.Client, command string) error {
	if !strings.Contains(command, " ") {
		return nil
	}
	ctx, cancel, err := c.answerContext()
	if err != nil {
		return err
	}
	defer cancel()
	status, err := cl.Status(ctx)
	if err != nil || status.Features.Cluster >= int(core.FeaturesFailureLine) {
		return err
	}
	return usage("--on-failure %q: must be one program or a task's name, while there are members of an older hb (%s)",
		command, strings.Join(status.Features.HeldBackBy, ", ")).WithHint("put the command line into a script, and name that")
}
