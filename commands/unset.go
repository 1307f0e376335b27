package commands

import (
	"context"

	"github.com/urfave/cli/v2"

	"hb/core/api"
	"hb/core/client"
)

func unsetCommand() *cli.Command {
	return &cli.Command{
		Name:      "unset",
		Usage:     "delete a shared value, or the state machine of a program",
		ArgsUsage: "KEY",
		Description: `Deletes a value that hb set has set. It exits 66 if the value is not set, and 1
if --if-index names an older version of it.

With --state-machine it deletes all commands and the checkpoint of the state
machine with that name, which hb status lists. Its running replicas return to
their initial state. Only a backup brings it back. hb events says who deleted it.

Examples:

    hb unset app/version`,
		Flags:  []cli.Flag{ifIndexFlag(), &cli.BoolFlag{Name: "state-machine", Usage: "delete the state machine of this name, not a value"}},
		Action: plainWords(1, runUnset),
	}
}

func deleteStateMachine(c *call) error {
	switch {
	case len(c.words) == 0 || c.words[0] == "":
		return usage("hb unset --state-machine takes a name").WithHint("hb status lists them")
	case c.IsSet("if-index"):
		return usage("--if-index is for values, not for a state machine")
	}
	return c.withNode(func(ctx context.Context, cl *client.Client) error { return cl.DeleteStateMachine(ctx, c.words[0]) })
}

func runUnset(c *call) error {
	if c.Bool("state-machine") {
		return deleteStateMachine(c)
	}
	if len(c.words) == 0 {
		return usage("hb unset takes a key").WithHint("hb get lists them")
	}
	return c.change(api.NewValue{Key: c.words[0], IfIndex: c.String("if-index")}, true)
}
