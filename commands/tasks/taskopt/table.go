package taskopt

import (
	"slices"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
)

// TaskFlagGroups is how the help of commands that make tasks lists their flags: by what
// one is after, and what is seldom needed last. A new flag of theirs gets its place here.
func TaskFlagGroups() [][2]string {
	return [][2]string{
		{"Where it runs", "on where need"},
		{"When it starts", "after after-ended at in priority exclusive at-most"},
		{"If it fails or takes too long", "retries once time-limit on-failure key"},
		{"Input, files and environment", "env cwd script stdin send fetch exclude"},
		{"Many members, elements or lines", "each all array parallel max-failures null keep-order fold drain reboot check"},
		{"What hb does", "wait dry-run explain"},
		{"Seldom needed", "name prefer weight keep no-queue block rerun skip-down last-attempt no-truncate"},
	}
}

// Grouped puts the flags of tasks into their groups, in the order of these.
func Grouped(flags []cli.Flag) []cli.Flag { return call.GroupFlags(TaskFlagGroups(), flags) }

// WaitingFlags are those of commands that may wait for the task that they submit.
func WaitingFlags() []cli.Flag {
	return Grouped(append(slices.Concat(TaskFlags(), EachFlags(), orderFlags(), NeedFlags()), fetchFlag(), ExcludeFlag(),
		&cli.StringFlag{Name: "name", Usage: "call it `NAME` in lists and events, instead of by its program"},
		&cli.BoolFlag{Name: "last-attempt", Usage: "print on stdout only what the last attempt printed there, when it ends"},
		&cli.BoolFlag{Name: "no-truncate", Usage: "lose no output: if the member's disk has no room for more, pause the task until you have read it"}))
}

// TaskFlags returns the flags of all tasks.
func TaskFlags() []cli.Flag {
	return Grouped([]cli.Flag{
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
