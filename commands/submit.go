package commands

import (
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/hostlist"
	"hb/core/wire"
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

--fetch, --fold, --keep-order, --last-attempt and --no-truncate work only with
--wait. hb help run explains tasks by name, order, resources, --each and files.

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
	return grouped(append(slices.Concat(taskFlags(), eachFlags(), orderFlags(), needFlags()), fetchFlag(),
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
		&cli.DurationFlag{Name: "time-limit", Usage: "end each attempt after `DURATION`"},
		&cli.StringFlag{Name: "key", Usage: "submit it only once: if you repeat the command with the same `KEY`, it means the same task"},
		&cli.StringSliceFlag{Name: "env", KeepSpace: true, Usage: "set the environment variable `K=V`; may be repeated"},
		&cli.StringFlag{Name: "cwd", Usage: "run it in `DIR` instead of /"},
		&cli.StringFlag{Name: "priority", Usage: "low, normal (default) or high; one `LEVEL` higher counts like ten minutes of waiting"},
		&cli.Float64Flag{Name: "weight", Usage: "the `SECONDS` that it takes on an average member (default: measured from earlier tasks of the same name)"},
		&cli.StringFlag{Name: "exclusive", Usage: "run only one task with this `KEY` at a time in the cluster; if its member fails, the next task waits until the lease of 10 s has ended"},
		&cli.StringFlag{Name: "prefer", Usage: "choose the member that is most `idle`, instead of the one that should finish first"},
		&cli.DurationFlag{Name: "keep", Usage: "keep its record and its --key for `DURATION` after its end, if there is room"},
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
		&cli.StringFlag{Name: "check", Usage: "with --drain: go on to the next member only if `COMMAND`, split at spaces, succeeds on this one within a minute"},
		sendFlag(),
		&cli.BoolFlag{Name: "stdin", Usage: "give it hb's standard input"},
		&cli.StringFlag{Name: "on-failure", Usage: "if it fails, run `COMMAND`: a program or task name, which gets the name, status and ID of the failed task as arguments, or a command line, which finds them in $1, $2 and $3"},
		&cli.StringFlag{Name: "script", Usage: "run the local script `FILE` (-: stdin), with the words after -- as its arguments"},
	})
}

func runSubmit(c *call, wait bool) error {
	spec, cargo, err := taskSpec(c)
	if err != nil {
		return err
	}
	defer cargo.close()
	if cargo.each != nil && spec.Array == 0 {
		return noLines(c)
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	c.warnOfUnrunnableHook(cl, spec.OnFailure)
	if c.Bool("dry-run") {
		c.printFilled(spec, cargo.each)
		return dryRun(c, cl, *spec)
	}
	if c.Bool("explain") {
		if err := explain(c, cl, *spec); err != nil {
			return err
		}
	}
	if err := checkFailureLine(c, cl, spec.OnFailure); err != nil {
		return err
	}
	if err := cargo.load(c, cl, spec, wait); err != nil {
		return err
	}
	defer c.warnOfUnreadInput() // by then a slow writer has written
	id := api.MintTask().String()
	spec.Task = &id
	if wait {
		return fetchAfter(c, cl, id, runAndWait(c, cl, *spec, cargo))
	}
	ctx, cancel, err := c.answerContext()
	if c.Bool("block") {
		ctx, cancel = c.waitContext()
	} else if err != nil {
		return err
	}
	defer cancel()
	taken := c.sayNoLeader(ctx, cl)
	got, err := submitWhenTaken(ctx, c, cl, *spec)
	taken()
	if err != nil {
		return err
	}
	if spec.At != nil && got.Task != id {
		c.tellFirst(ctx, cl, got.Task)
	}
	return c.printMade(got)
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

// taskSpec reads the flags and words of submit and run, and what the task brings along.
func taskSpec(c *call) (*api.Spec, *cargo, error) {
	spec := &api.Spec{
		On: c.String("on"), Where: c.StringSlice("where"), Once: c.Bool("once"),
		Retries: uint32(min(c.Uint("retries"), 1<<20)), TimeLimit: c.Duration("time-limit").Seconds(),
		Key: c.String("key"), Env: c.StringSlice("env"), Cwd: c.String("cwd"),
		Priority: c.String("priority"), Weight: c.Float64("weight"), Prefer: c.String("prefer"), Exclusive: c.String("exclusive"),
		Keep: c.Duration("keep").Seconds(), NoQueue: c.Bool("no-queue"), NoTruncate: c.Bool("no-truncate"),
	}
	if err := checkGiven(c, "on", "key", "exclusive", "prefer", "priority", "cwd", "array", "each", "check", "on-failure", "script"); err != nil {
		return nil, nil, err
	}
	if err := elementFlags(c, spec); err != nil {
		return nil, nil, err
	}
	if err := readNeeds(c, spec); err != nil {
		return nil, nil, err
	}
	if err := readOrder(c, spec, time.Now()); err != nil {
		return nil, nil, err
	}
	cargo, err := newCargo(c)
	if err != nil {
		return nil, nil, err
	}
	script := c.String("script")
	switch {
	case spec.TimeLimit < 0:
		return nil, nil, usage("--time-limit %v: must be more than 0, like 4h", core.FormatDuration(c.Duration("time-limit")))
	case spec.Cwd != "" && !filepath.IsAbs(spec.Cwd):
		return nil, nil, usage("--cwd %s: must be an absolute path on the member that runs the task", spec.Cwd)
	case spec.Cwd != "" && cargo.own:
		return nil, nil, usage("--cwd %s: a task with --send or --fetch runs in a directory of its own", spec.Cwd)
	case spec.Once && spec.Retries > 0:
		return nil, nil, usage("--once and --retries contradict each other")
	case (spec.On != "" || spec.All) && spec.Retries > 0 && !spec.Rerun:
		return nil, nil, usage("--on and --all imply --once, which --retries contradicts").WithHint("--rerun lifts that")
	case script == "-" && c.Bool("stdin"):
		return nil, nil, usage("--stdin is for the task, and --script - takes the same input")
	case script != "" && len(c.words) > 0:
		return nil, nil, usage("--script and a NAME exclude each other: %q", c.words[0]).WithHint("the arguments of the script stand behind --: --script %s -- %s", render.CommandLine([]string{script}), render.CommandLine(append(c.words, c.behind...)))
	case script != "":
		if script == "-" {
			script = "/dev/stdin"
		}
		if err := cargo.readScript(spec, script, c.behind); err != nil {
			return nil, nil, err
		}
	case len(c.words) == 1:
		spec.Name, spec.Args = c.words[0], c.behind
	case len(c.behind) == 0 && c.Bool("reboot"): // that is all
	case len(c.behind) == 0:
		return nil, nil, usage("nothing to run").WithHint("the command stands behind --: %s -- CMD...", c.name())
	default:
		spec.Argv = c.behind
	}
	if c.IsSet("name") && len(spec.Argv) == 0 {
		return nil, nil, usage("--name is for a command or a script: a task that hb.toml defines has its name")
	} else if c.IsSet("name") {
		spec.Name = c.String("name")
	}
	if c.Bool("stdin") {
		if err := cargo.readStdin(c, spec); err != nil {
			cargo.close()
			return nil, nil, err
		}
	}
	if cargo.each, err = newEachLine(c, spec, cargo.items); err == nil {
		err = cargo.addDirectories(c)
	}
	if err != nil {
		cargo.close()
		return nil, nil, err
	}
	escape(spec)
	return spec, cargo, nil
}

// escape has the words of a task arrive byte by byte where some are not UTF-8, as names
// of files from older machines are.
func escape(spec *api.Spec) {
	words := [][]string{{spec.Cwd}, spec.Argv, spec.Args, spec.Env}
	if utf8.ValidString(strings.Join(slices.Concat(words...), "")) {
		return
	}
	for _, list := range words {
		for i, word := range list {
			list[i] = wire.Escape(word)
		}
	}
	spec.Escaped, spec.Cwd = true, words[0][0]
}

// elementFlags reads the flags of tasks with elements.
func elementFlags(c *call, spec *api.Spec) (err error) {
	spec.All, spec.SkipDown, spec.Rerun = c.Bool("all"), c.Bool("skip-down"), c.Bool("rerun")
	spec.Parallel, spec.OnFailure = uint32(min(c.Uint("parallel"), 1<<20)), c.String("on-failure")
	if spec.Array, err = parseArray(c.String("array")); err != nil {
		return err
	}
	if spec.MaxFailures, err = parseMaxFailures(c.String("max-failures")); err != nil {
		return err
	}
	if err := eachConflict(c); err != nil {
		return err
	}
	listed := hostlist.IsList(spec.On)
	if _, err := hostlist.Expand(spec.On); listed && err != nil {
		return usage("--on %s: %v", spec.On, err)
	}
	if listed && (c.IsSet("each") || spec.Array > 0 || c.Command.Name == "add") {
		return usage("--on %s: a list is not for --each, --array or a schedule", spec.On).WithHint("tag those members with hb tag, and use --where")
	}
	spec.All = spec.All || listed
	many := spec.All || spec.Array > 0 || c.IsSet("each")
	waits := c.Command.Name == "run" || c.Bool("wait")
	switch {
	case spec.All && spec.Array > 0, spec.All && spec.On != "" && !listed:
		return usage("--all, --array and --on: --all goes with neither")
	case !many && (c.IsSet("parallel") || c.IsSet("max-failures")):
		return usage("--parallel and --max-failures are for --each, --all and --array")
	case !spec.All && (spec.SkipDown || c.Bool("drain")):
		return usage("--skip-down and --drain are for --all")
	case spec.Rerun && spec.Once:
		return usage("--rerun and --once contradict each other")
	case c.Bool("fold") && !(many && waits):
		return usage("--fold is for hb run with --all or --array")
	case c.Bool("last-attempt") && !waits:
		return usage("--last-attempt is for hb run, and --wait")
	case c.Bool("no-truncate") && !waits:
		return usage("--no-truncate is for hb run, and --wait: nobody else reads what the task prints meanwhile")
	case c.IsSet("fetch") && (!waits || c.Bool("drain")):
		return usage("--fetch is for hb run, and --wait, without --drain").WithHint("hb fetch gets it later, if the task has a directory of its own, as --send gives it one")
	case c.Bool("drain") && !waits:
		return usage("--drain is for hb run")
	case (c.IsSet("check") || c.Bool("reboot")) && !c.Bool("drain"):
		return usage("--check and --reboot are for --drain")
	}
	return nil
}
