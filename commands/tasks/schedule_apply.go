package tasks

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/schedule"
)

func scheduleApplyCommand() *cli.Command {
	return &cli.Command{
		Name:        "apply",
		Usage:       "make the cluster's schedules match a file",
		ArgsUsage:   "FILE",
		Description: scheduleApplyHelp,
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
