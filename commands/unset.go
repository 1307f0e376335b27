package commands

import (
	"github.com/urfave/cli/v2"

	"hb/core/api"
)

func unsetCommand() *cli.Command {
	return &cli.Command{
		Name:      "unset",
		Usage:     "delete a shared value",
		ArgsUsage: "KEY",
		Description: `Deletes a value that hb set has set. It exits 66 if the value is not set, and 1
if --if-index names an older version of it.

Examples:

    hb unset app/version`,
		Flags:  []cli.Flag{ifIndexFlag()},
		Action: plainWords(1, runUnset),
	}
}

func runUnset(c *call) error {
	if len(c.words) == 0 {
		return usage("hb unset takes a key").WithHint("hb get lists them")
	}
	return c.change(api.NewValue{Key: c.words[0], IfIndex: c.String("if-index")}, true)
}
