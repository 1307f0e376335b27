package maintain

import (
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core"
	"hb/core/client"
)

// ResumeCommand returns the command hb resume.
func ResumeCommand() *cli.Command {
	return &cli.Command{
		Name:      "resume",
		Usage:     "give a drained member new tasks again",
		ArgsUsage: "[NODE]",
		Description: `Undoes hb drain, so that the member NODE gets new tasks again. Without NODE, it
resumes this node. If the member is not drained, nothing changes.

With --cluster, hb resume ends a pause of the whole cluster, so that tasks start
and schedules run again. A cluster is paused after a restore or recovery with
--paused, and after a recovery with --before. Drained members stay drained.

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
	name := c.MemberArg()
	err = cl.Resume(ctx, name)
	if fault, ok := errors.AsType[*core.Fault](err); ok && fault.Code == core.CodeUnheard {
		if sc, err := cl.Schedule(ctx, name); err == nil && sc.Name == name {
			return fault.WithHint("%s is a schedule: hb schedule resume %[1]s", name)
		}
	}
	return err
}
