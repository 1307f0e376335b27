package cluster

import (
	"errors"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// WaitCommand returns the command hb wait.
func WaitCommand() *cli.Command {
	return &cli.Command{
		Name:      "wait",
		Usage:     "wait until the cluster is in a given state",
		ArgsUsage: "CONDITION...",
		Description: `Waits until all conditions hold at once:

    ready           this node is a member and has applied all entries of the
                    replicated log that were committed when you asked
    leader          there is a leader, confirmed by a quorum
    quorum          a majority of the voters answers
    healthy         a quorum answers, and hb status says healthy
    members=N       at least N members are alive
    workers=N       at least N workers are up; they do not count as members
    voters=N        the cluster has at least N voters
    applied=INDEX   this node has applied the log up to INDEX
    gone=NODE       the majority agrees that NODE (a name or an ID) is down, or
                    NODE has left or was forgotten; the exit code is 66 if NODE
                    never was a member

If the node is not running yet, hb waits for it to start. When --timeout
expires, hb exits 124. If hb has never found a running node, it exits 69.

Examples:

    hb wait ready members=3 --timeout 1m`,
		Action: call.PlainAction(-1, runWait),
	}
}

func runWait(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("nothing to wait for").WithHint("hb help wait lists the conditions")
	}
	for _, word := range c.Words {
		if _, err := api.ParseCondition(word); err != nil {
			return err
		}
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	ctx, cancel := c.WaitContext()
	defer cancel()
	if err = c.WaitFor(ctx, cl, c.Words); errors.Is(err, client.ErrTimeout) {
		return core.Faultf(core.CodeTimeout, "this was not true within %v: %s", core.FormatDuration(c.Duration("timeout")), strings.Join(c.Words, " ")).
			WithHint("hb status and hb members show the present state")
	}
	return err
}
