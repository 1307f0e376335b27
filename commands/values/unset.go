package values

import (
	"context"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core/api"
	"hb/core/client"
)

// UnsetCommand returns the command hb unset.
func UnsetCommand() *cli.Command {
	return &cli.Command{
		Name:      "unset",
		Usage:     "delete a shared value, or the state machine of a program",
		ArgsUsage: "KEY",
		Description: `Deletes a shared value (see hb help set). If the value is not set, hb exits 66.
With --if-index N, hb first checks that the value's index is still N (see hb get
--json). If it is not, hb keeps the value and exits 1.

A program can keep a state machine in the cluster; see hb-library(7). The
command hb status lists the state machines. To delete the state machine NAME,
run hb unset --state-machine NAME. hb then deletes its checkpoint and commands.
In each running copy of the program, the state machine returns to its initial
state. Only a backup brings the data back. An event records who deleted the
state machine.

Examples:

    hb unset app/version`,
		Flags:  []cli.Flag{ifIndexFlag(), &cli.BoolFlag{Name: "state-machine", Usage: "delete the state machine of this name, not a value"}},
		Action: call.PlainAction(1, runUnset),
	}
}

func deleteStateMachine(c *call.Call) error {
	switch {
	case len(c.Words) == 0 || c.Words[0] == "":
		return call.Usagef("hb unset --state-machine takes a name").WithHint("hb status lists them")
	case c.IsSet("if-index"):
		return call.Usagef("--if-index is for values, not for a state machine")
	}
	return c.WithNode(func(ctx context.Context, cl *client.Client) error { return cl.DeleteStateMachine(ctx, c.Words[0]) })
}

func runUnset(c *call.Call) error {
	if c.Bool("state-machine") {
		return deleteStateMachine(c)
	}
	if len(c.Words) == 0 {
		return call.Usagef("hb unset takes a key").WithHint("hb get lists them")
	}
	return changeValue(c, api.NewValue{Key: c.Words[0], IfIndex: c.String("if-index")}, true)
}
