package commands

import (
	"context"

	"hb/core/client"

	"github.com/urfave/cli/v2"
)

func resumeCommand() *cli.Command {
	return &cli.Command{
		Name:      "resume",
		Usage:     "give a drained member new tasks again",
		ArgsUsage: "[NODE]",
		Description: `Ends what hb drain began: the member NODE, or without NODE this node, gets new
tasks again. A member that is not drained does not change.

With --cluster it ends the pause that hb snapshot restore --paused or hb recover
--paused began: tasks start and schedules fire again. Drained members stay so.

Examples:

    hb resume web2`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "cluster", Usage: "let a cluster that was restored with --paused run tasks and schedules"},
		},
		Action: plainWords(1, runResume),
	}
}

func runResume(c *call) error {
	if c.Bool("cluster") {
		if len(c.words) > 0 {
			return usage("--cluster takes no member: %q", c.words[0])
		}
		return c.withNode(func(ctx context.Context, cl *client.Client) error { return cl.ResumeCluster(ctx) })
	}
	if err := c.needsName(); err != nil {
		return err
	}
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	return cl.Resume(ctx, first(c.words))
}
