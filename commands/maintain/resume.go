package maintain

import (
	"context"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core/client"
)

// ResumeCommand returns the command hb resume.
func ResumeCommand() *cli.Command {
	return &cli.Command{
		Name:      "resume",
		Usage:     "give a drained member new tasks again",
		ArgsUsage: "[NODE]",
		Description: `Ends what hb drain began: the member NODE, or without NODE this node, gets new
tasks again. A member that is not drained does not change.

With --cluster it ends the pause that hb snapshot restore --paused, or hb recover
with --paused or --before, began: tasks start and schedules fire again. Drained
members stay so.

Examples:

    hb resume web2`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "cluster", Usage: "let a cluster that was paused by a restore or recovery run tasks and schedules"},
		},
		Action: call.PlainAction(1, runResume),
	}
}

func runResume(c *call.Call) error {
	if c.Bool("cluster") {
		if len(c.Words) > 0 {
			return call.Usagef("--cluster takes no member: %q", c.Words[0])
		}
		return c.WithNode(func(ctx context.Context, cl *client.Client) error { return cl.ResumeCluster(ctx) })
	}
	if err := c.RequireName(); err != nil {
		return err
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	return cl.Resume(ctx, call.First(c.Words))
}
