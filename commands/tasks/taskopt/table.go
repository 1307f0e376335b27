package taskopt

import (
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/tasks/follow"
	"hb/core/api"
)

// Options describe a task, as given by flags or by the keys of a schedule's file.
type Options struct {
	// Spec has the options that are stored as they are given.
	api.Spec

	In                     time.Duration
	Array, MaxFailures, At string
	Script, Each, Label    string // Label is --name
	Send, Fetch, Exclude   []string
	Stdin, Null, AllEnv    bool
	Colsep                 string
	Header                 bool
	Drain, Reboot          bool
	CheckLine              string // --check
	Follow                 follow.Options
	Wait, DryRun, Explain  bool

	Defined string   // the argument before "--": a task of hb.toml
	Command []string // the arguments after "--"

	CommandName string          // like "hb run", for hints
	Schedule    bool            // the task is that of a schedule
	ChecksLater bool            // the caller of Job calls CheckMistakes
	Reader      io.Reader       // hb's standard input
	Given       map[string]bool // the flags that were set
	start       string          // the time of --at or --in, formatted
	sheet       *sheet          // the file of --each, if it has columns
}

// Commands is a set of commands that take options of tasks.
type Commands uint8

// The commands.
const (
	Run Commands = 1 << iota
	Submit
	Retry
	Schedule // hb schedule add, and the file of hb schedule apply

	common = Run | Submit | Schedule
)

// An option is a row of the table.
type option struct {
	name, short string // of the flag; name is also the key in a schedule's file
	usage       string
	field       any // points into Options; its type decides that of the flag
	in          Commands
	keepSpace   bool // the values of a list are not trimmed
	// check looks at the command line of a boolean flag that is given, before its arguments are counted.
	check func(*cli.Context, bool) error

	shown  places
	label  string              // in the show commands; by default the name, with spaces
	commas bool                // hb schedule show prints the list on one line
	stored func(*api.Spec) any // returns the value to show, unless that is in field
}

// places order the options in hb task show, hb schedule show and a schedule's file.
// Zero omits an option.
type places struct{ task, schedule, file int }

// A group is a section of the help.
type group struct {
	title   string
	options []option
}

// table returns all options in the order of the help, with their fields in o.
func (o *Options) table() []group {
	return []group{
		{"Where it runs", []option{
			{name: "on", field: &o.On, in: common, shown: places{50, 10, 10},
				usage: "run on `NODE` (a name, an ID, or @leader), or on every member of a list like web[1-3],db or 'web*,!web2'; implies --once"},
			{name: "pool", field: &o.Pool, in: common, shown: places{55, 15, 15},
				usage: "run on the workers of `POOL`, not on members (see hb help token create)"},
			{name: "where", field: &o.Where, in: common, shown: places{60, 20, 20},
				usage: "run only on members with the tag `TAG=VALUE`, or without it (TAG!=VALUE); if repeated, all must be true"},
			{name: "need", field: &o.Need, in: common | Retry, shown: places{210, 180, 110}, commas: true,
				usage: "reserve `NAME=AMOUNT` on the member that runs it, like gpu=1,mem=16G,cpus=4, and wait until that much is free"},
		}},
		{"When it starts", []option{
			{name: "after", field: &o.After, in: Run | Submit, shown: places{10, 0, 0},
				usage: "start when the task `ID` has succeeded; cancel the new task if ID does not succeed; may be repeated, or a list of IDs"},
			{name: "after-ended", field: &o.AfterEnded, in: Run | Submit, shown: places{20, 0, 0}, label: "after end",
				usage: "start when the task `ID` has ended, whatever its result; may be repeated, or a list of IDs"},
			{name: "at", field: &o.At, in: Run | Submit, shown: places{30, 0, 0}, stored: storedStart,
				usage: "start at `TIME` on the local clock: 22:00, '2026-03-01 22:00', '22:00 Europe/Berlin'"},
			{name: "in", field: &o.In, in: Run | Submit,
				usage: "start after `DURATION`"},
			{name: "priority", field: &o.Priority, in: common | Retry, shown: places{160, 130, 80}, stored: storedPriority,
				usage: "the task's `LEVEL`: low, normal (default) or high; each level up queues it as if submitted ten minutes earlier"},
			{name: "urgent", field: &o.Urgent, in: Run | Submit, shown: places{165, 0, 0},
				usage: "for administrators: start it even if all slots are taken; a member runs up to four urgent tasks beyond its slots"},
			{name: "exec", field: &o.Exec, shown: places{166, 0, 0}}, // hb exec sets it, and no command has such a flag
			{name: "exclusive", field: &o.Exclusive, in: common, shown: places{200, 170, 100},
				usage: "run only one task with this `KEY` at a time in the cluster; if that task's member fails, the next task waits for a 10 s lease to expire"},
			{name: "at-most", field: &o.AtMost, in: common, shown: places{220, 190, 120}, commas: true,
				usage: "run at most N tasks with this KEY at once in the cluster: `KEY=N`, like db=5; may be repeated, or a list"},
		}},
		{"If it fails or takes too long", []option{
			{name: "retries", field: &o.Retries, in: common, shown: places{150, 110, 40},
				usage: "if it fails, run it again, up to `N` times, on another member if possible"},
			{name: "retry-delay", field: (*Seconds)(&o.RetryDelay), in: common, shown: places{155, 115, 45},
				usage: "with --retries: wait `DURATION` after each failure (default: one second, then twice as long each time, up to a minute)"},
			{name: "once", field: &o.Once, in: common, shown: places{130, 90, 30},
				usage: "never run it again: if its member fails, its result is unknown"},
			{name: "time-limit", field: (*Seconds)(&o.TimeLimit), in: common | Retry, shown: places{250, 120, 50},
				usage: "end each attempt after `DURATION` (--timeout only limits how long hb waits)"},
			{name: "grace", field: (*Seconds)(&o.Grace), in: common, shown: places{255, 125, 55},
				usage: "when it is cancelled or reaches its time limit, wait `DURATION` between SIGTERM and SIGKILL (default: 5s; at most the member's max_grace)"},
			{name: "signal", field: &o.Signal, in: common, shown: places{256, 126, 56},
				usage: "to end the task, send `SIGNAL`, like USR1, to its main process only (default: SIGTERM to all its processes)"},
			{name: "on-failure", field: &o.OnFailure, in: common, shown: places{240, 210, 230},
				usage: "if it fails, run `COMMAND`; COMMAND is a program, a named task or a shell command, and gets the failed task's name, status and ID as $1, $2 and $3"},
			{name: "key", field: &o.Key, in: Run | Submit, shown: places{40, 0, 0},
				usage: "submit it only once: if you have a task with this `KEY`, use that task instead of creating another"},
		}},
		{"Input, files and environment", []option{
			{name: "here", field: &o.Here, in: Run | Submit, shown: places{275, 0, 0},
				usage: "run it in your current, shared directory, with your umask, PATH, venv and locale"},
			{name: "all-env", field: &o.AllEnv, in: Run | Submit, shown: places{276, 0, 0}, stored: storedAllEnv,
				usage: "pass on your environment and exported shell functions, except what belongs to your login or machine"},
			{name: "env", field: &o.Env, in: common, keepSpace: true, shown: places{260, 220, 60}, label: "environment",
				usage: "set the environment variable `K=V`; K alone passes on your own value of K; may be repeated"},
			{name: "cwd", field: &o.Cwd, in: common, shown: places{270, 230, 70}, label: "directory",
				usage: "run it in `DIR` instead of /; a relative DIR starts at your current directory"},
			{name: "user", field: &o.User, in: common, shown: places{265, 225, 65},
				usage: "for administrators: run the command as the user `NAME`, like root; other users then cannot read its output, or run it again"},
			{name: "script", field: &o.Script, in: common,
				usage: "run the local script `FILE` (- for stdin), with the words after -- as its arguments"},
			{name: "stdin", field: &o.Stdin, in: common,
				usage: "give it hb's standard input"},
			{name: "send", field: &o.Send, in: common, keepSpace: true,
				usage: "run it in a new directory with a copy of `FILE[:NAME]`, a file or directory; may be repeated"},
			{name: "from", field: &o.From, in: Run | Submit, keepSpace: true, shown: places{15, 0, 0},
				usage: "start when the task `ID[:PATH]` has succeeded, in a new directory with its results, or only with PATH; may be repeated"},
			{name: "fetch", field: &o.Fetch, in: common, keepSpace: true, shown: places{0, 233, 73}, stored: storedFetch,
				usage: "run it in a new directory, and get `PATH[:TO]` from there when it ends, or later with hb fetch; may be repeated"},
			{name: "exclude", field: &o.Exclude, in: Run | Submit, keepSpace: true,
				usage: "when sending or fetching directories, leave out files that match `PATTERN`, like .git or '*.o'; may be repeated"},
			{name: "replicate", field: &o.Replicate, in: common, shown: places{278, 235, 75},
				usage: "copy the task's output to other members, so that you can read it while the task's machine is down; workers always do this (for files, see hb help fetch)"},
		}},
		{"Many members, elements or lines", []option{
			{name: "each", field: &o.Each, in: common, shown: places{80, 40, 170}, label: "lines", stored: storedLines,
				usage: "run it once for each line of `FILE` (- for stdin), with the line in place of {}"},
			{name: "colsep", field: &o.Colsep, in: common, shown: places{82, 42, 172}, label: "separator", stored: storedColsep,
				usage: "with --each: split each line at `SEP` into {1}, {2} and so on; SEP is one character, or a regular expression like '\\t'; a comma or a semicolon reads CSV with its quotes"},
			{name: "header", field: &o.Header, in: common, shown: places{84, 44, 174}, stored: storedHeader, check: refuseHeaderValue,
				usage: "with --colsep: the first line names the columns, for placeholders like {size}"},
			{name: "all", field: &o.All, in: common, shown: places{70, 30, 160},
				usage: "run on each member that is up now; implies --once"},
			{name: "array", field: &o.Array, in: common, shown: places{90, 50, 180}, stored: storedArray,
				usage: "run it once for each number of the range `1-N`, with the number in HB_ARRAY_INDEX"},
			{name: "parallel", field: &o.Parallel, in: common | Retry, shown: places{100, 60, 190},
				usage: "run at most `N` elements at once; --all and --array then stop at the first failure, but --each does not"},
			{name: "max-failures", field: &o.MaxFailures, in: common | Retry, shown: places{110, 70, 200}, stored: storedMaxFailures,
				usage: "start no more elements after `N` failures; \"all\" means no limit (default: no limit, but 1 if --all or --array is used with --parallel)"},
			{name: "null", short: "0", field: &o.Null, in: common,
				usage: "with --each: lines end with a zero byte, as find -print0 writes them"},
			{name: "keep-order", short: "k", field: &o.Follow.KeepOrder, in: Run | Submit,
				usage: "with --each: start the lines and print their output in the order of the list"},
			{name: "fold", field: &o.Follow.Fold, in: Run | Submit,
				usage: "with --all or --array: print identical output only once, as web[1-9] (9): ..."},
			{name: "no-names", short: "N", field: &o.Follow.NoNames, in: Run | Submit,
				usage: "with --all or --array: print the output as it is, without the name of the member in front of each line"},
			{name: "drain", field: &o.Drain, in: Run | Submit,
				usage: "with --all: drain each member before it runs the task; take the members one at a time (or --parallel N at once), and the leader last"},
			{name: "reboot", field: &o.Reboot, in: Run | Submit,
				usage: "with --drain: reboot each member, after the command if there is one; the key \"reboot\" in hb.toml says how"},
			{name: "check", field: &o.CheckLine, in: Run | Submit, shown: places{115, 0, 0}, stored: storedCheck,
				usage: "with --all: run `COMMAND` on each member afterwards, and count the member as failed unless it succeeds; COMMAND is a named task or a command line; hb retries it for up to a minute"},
		}},
		{"What hb does", []option{
			{name: "name", field: &o.Label, in: Run | Submit,
				usage: "call it `NAME` in lists and events (default: the name of its program, such as sh)"},
			{name: "wait", field: &o.Wait, in: Submit,
				usage: "wait for the task, print its output, and exit with its exit code, like hb run"},
			{name: "dry-run", field: &o.DryRun, in: Run | Submit,
				usage: "print which member would run it and why, and submit nothing; with --each, also print each command on stderr"},
			{name: "explain", field: &o.Explain, in: Run | Submit,
				usage: "print on stderr which members may run it, and why"},
		}},
		{"Seldom needed", []option{
			{name: "prefer", field: &o.Prefer, in: common, shown: places{190, 160, 130},
				usage: "choose the member that is most `idle`, instead of the one that should finish first"},
			{name: "weight", field: &o.Weight, in: common, shown: places{170, 140, 90},
				usage: "expect it to take `SECONDS` on an average member (default: measured from earlier tasks of the same name)"},
			{name: "keep", field: (*Seconds)(&o.Keep), in: common, shown: places{180, 150, 140},
				usage: "keep its record, output and files for `DURATION` after its end (default: 14d, or the key \"keep\" in hb.toml)"},
			{name: "no-queue", field: &o.NoQueue, in: common, shown: places{230, 200, 150},
				usage: "refuse it if all members that may run it are down"},
			{name: "block", field: &o.Follow.Block, in: Run | Submit,
				usage: "if the cluster has no room for more tasks now, wait until it has"},
			{name: "rerun", field: &o.Rerun, in: common, shown: places{140, 100, 220},
				usage: "if its result is unknown, run it again, even with --on or --all, or with run_once in hb.toml"},
			{name: "skip-down", field: &o.SkipDown, in: common, shown: places{120, 80, 210},
				usage: "with --all: skip members that are down, drained or take no tasks, and do not count them as failures; at least one member must remain, and one that lacks your account still fails"},
			{name: "last-attempt", field: &o.Follow.LastAttempt, in: Run | Submit,
				usage: "print only the stdout of the last attempt, once it has ended, even on a terminal or without --retries"},
			{name: "all-attempts", field: &o.Follow.AllAttempts, in: Run | Submit,
				usage: "print the stdout of every attempt as it comes, even into a file or a pipe"},
			{name: "no-truncate", field: &o.NoTruncate, in: Run | Submit, shown: places{280, 240, 0},
				usage: "pause the task instead of dropping output that you have not read (the default, except with --quiet or --json)"},
		}},
	}
}
