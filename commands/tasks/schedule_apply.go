package tasks

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/schedule"
)

func scheduleApplyCommand() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Usage:     "make the cluster's schedules match a file",
		ArgsUsage: "FILE",
		Description: `Adds the schedules of FILE (-: stdin), replaces those that differ, and prints
each change:

    hb schedule apply --dry-run schedules.toml
    hb schedule apply schedules.toml

hb makes all changes in one step, or none; if FILE has an error, it exits 65.
Only if the changes exceed 768 KiB, or a member is older than hb 0.4, does it warn
and make them one by one, the removals first. The keys of a schedule
are the flags of hb schedule add; without tz, the times of a schedule are UTC.
command is a list of words, or a line for /bin/sh, in which with each the shell
gets {} as data, never as code:

    group = "nightly"

    [schedules.backup]
    cron = "30 2 * * *"
    tz = "Europe/Berlin"
    command = ["/usr/local/bin/backup", "--all"]
    where = ["disk=big"]
    time-limit = "4h"
    within = "6h"

    [schedules.report]
    cron = "@hourly"
    command = "df -h / | logger -t disks"

Instead of command, use task = "NAME" or script = "FILE", with args = ["ARG"].
stdin = "TEXT" is the task's standard input. Paths of files are relative to
FILE. Like git, hb copies their contents and whether they are executable, but no
other permissions and no times.

Schedules that are no longer in the file stay in the cluster, unless the file
has a group: then hb removes those of the same group that the file no longer
has. It refuses a file without any schedule. A schedule belongs to at most one
group. With owners_only = true in hb.toml, the schedules of other users are never
removed. A schedule that you replace becomes yours; hb warns if it was
another user's. Paused schedules stay paused. replaces = ["NAME"] in a schedule
removes the schedule NAME, if it exists and has no group; hb schedule import
writes this for jobs that an earlier import named otherwise.

--dry-run prints what would change, changes nothing, and exits 1 if there are
differences. It fails where applying the file would. hb schedule list --toml
prints the current schedules as such a file. That exits 1 if the file must be
completed first, because a schedule has files, lines, large input or words that
are not UTF-8.`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "dry-run", Usage: "change nothing, print the differences, and exit 1 if there are any"},
		},
		Action: call.PlainAction(1, runScheduleApply),
	}
}

func runScheduleApply(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb schedule apply needs a file").WithHint("hb schedule list --toml prints what there is as one")
	}
	return withSchedules(func(c *call.Call, s *schedule.Command) error { return s.Apply(c.Words[0], c.Bool("dry-run")) })(c)
}
