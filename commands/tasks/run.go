package tasks

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/taskopt"
)

// RunCommand returns the command hb run.
func RunCommand() *cli.Command {
	return &cli.Command{
		Name:        "run",
		Usage:       "run a command on the best member, and wait for it",
		UsageText:   "hb run [FLAGS] -- CMD...\nhb run [FLAGS] --script FILE [-- ARG...]\nhb run [FLAGS] NAME [-- ARG...]",
		ArgsUsage:   "NAME",
		Description: runHelp,
		Flags:       taskopt.Flags(taskopt.Run),
		Action:      call.Action(1, func(c *call.Call) error { return runSubmit(c, true) }),
	}
}
