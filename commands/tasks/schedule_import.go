package tasks

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/schedule"
	"hb/core/text/hostlist"
)

func scheduleImportCommand() *cli.Command {
	return &cli.Command{
		Name:        "import",
		Usage:       "convert a crontab to a file of schedules",
		ArgsUsage:   "CRONTAB",
		Description: scheduleImportHelp,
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
