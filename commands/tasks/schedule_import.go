package tasks

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/schedule"
	"hb/core/text/hostlist"
)

func scheduleImportCommand() *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "convert a crontab to a file of schedules",
		ArgsUsage: "CRONTAB",
		Description: `Prints CRONTAB (-: stdin; at most 1 MiB) as a file for hb schedule apply. It
needs no node and changes nothing. A line that hb cannot convert, such as
@reboot, is named on stderr with the reason and stays in the file as a comment;
hb then exits 1.

The jobs keep their times, in this machine's time zone unless CRON_TZ or --tz
names another. They keep their variables, SHELL, input after %, and comments,
and start in the home directory. The variables that Debian's cron adds from
/etc/environment and /etc/default/locale are copied from this machine. As under
cron, runs may overlap, and no run is repeated. A time is skipped while no member
that may run the job is up. Where MAILTO names somebody, the job passes what it
prints to /usr/sbin/sendmail; if that fails, the job does not. hb logs shows the
output in any case.

What differs from cron is named on stderr, with the numbers of the lines. So is a
file that cron ignores, such as purge.dpkg-old. Unlike under cron, a job waits
for a free slot, and a background process that writes to the job's output after
the run has ended gets SIGPIPE. The run waits for those that the line itself
starts with &, until they close that output.

Each job runs on one member, any that may run it, unless you give --on or --all.

A job is named after its program and a checksum of its line, like rsync-5f0c1e.
Variables and other lines do not change the name, so equal lines of two crontabs
are one job. If you edit a line, its old schedule stays, and hb schedule apply
names it. With --group, each crontab has its own names, and applying a later
import removes the old schedules. You may change the names before you apply.

Without --group, the jobs of a file that names users are named after that file
and --on, are numbered, and form a group: a later import of a file of the same
name replaces them. Unchanged lines keep their numbers if --tasks names the
file that the last import wrote.

In /etc/crontab and the files of /etc/cron.d each line names a user. hb knows
this form by the file's path or by the users that it names; --system and
--system=false decide otherwise. A job with a user becomes a task that the
members must define: --tasks writes these definitions to a file for /etc/hb/hb.d.
Without --tasks they end the output, as comments. Other jobs are commands, which
need allow_exec = true and run as the user hb; see hb.toml(5).

With --keep-users, a job with a user becomes a command that runs as that user,
as with hb run --user. The members then need allow_exec = true, and no
definitions. Only an administrator can apply such a file. Its jobs are named
after their user and program. For one user's crontab, add --user NAME.

A task's variables and input stay in its definition, and hb then makes that file
readable only by its owner. Those of a command are part of its schedule, which
other users can read; see owners_only in hb.toml(5).

Examples:

    echo '30 2 * * * backup --all' >jobs
    hb schedule import jobs`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "system", Usage: "each line names a user, as in /etc/cron.d"},
			&cli.StringFlag{Name: "user", Usage: "the jobs of a user's crontab run as the user `NAME`"},
			&cli.BoolFlag{Name: "keep-users", Usage: "jobs with a user become commands that run as that user, and need no definitions"},
			&cli.StringFlag{Name: "tasks", Usage: "write the definitions of tasks to `FILE`"},
			&cli.StringFlag{Name: "group", Usage: "the jobs form the group `NAME`, which a later import with this NAME replaces as a whole"},
			&cli.StringFlag{Name: "tz", Usage: "the times are in the time zone `ZONE` (default: this machine's)"},
			&cli.StringFlag{Name: "on", Usage: "run the jobs on `NODE`"},
			&cli.BoolFlag{Name: "all", Usage: "run the jobs on each member"},
		},
		Action: call.PlainAction(1, runScheduleImport),
	}
}

func runScheduleImport(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb schedule import needs a crontab").WithHint("crontab -l | hb schedule import -")
	}
	return schedule.Import(c.Console(), c.Words[0], schedule.ImportOptions{
		System: c.Bool("system"), SystemSet: c.IsSet("system"), User: c.String("user"), Tasks: c.String("tasks"),
		Zone: c.String("tz"), On: hostlist.Clean(c.String("on")), All: c.Bool("all"), Group: c.String("group"),
		KeepUsers: c.Bool("keep-users"),
	})
}
