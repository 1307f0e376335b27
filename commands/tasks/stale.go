package tasks

import (
	"errors"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core"
	"hb/core/client"
)

func staleFlag() cli.Flag {
	return &cli.BoolFlag{Name: "stale", Usage: "go by what this node knows, without asking a majority"}
}

// withStale makes an action obey --stale, and name that flag if it fails for want of a majority.
func withStale(run func(*call.Call) error) func(*call.Call) error {
	return func(c *call.Call) error {
		if c.Bool("stale") {
			c.Context.Context = client.WithStale(c.Context.Context)
			return run(c)
		}
		err := run(c)
		fault, ok := errors.AsType[*core.Fault](err)
		if !ok || fault.Code != core.CodeNoQuorum {
			return err
		}
		hinted := *fault
		hinted.Hint = strings.TrimSuffix("to see what this node knows, add --stale; "+fault.Hint, "; ")
		return &hinted
	}
}
