package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

func waitCommand() *cli.Command {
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
    voters=N        the cluster has at least N voters
    applied=INDEX   this node has applied the log up to INDEX
    gone=NODE       the majority agrees that NODE (a name or an ID) is down, or
                    it has left or was forgotten; 66 if it never was a member

It also waits for the node to start. With --timeout it exits 124 if the
conditions do not hold in time, and 69 if no node has answered.

Examples:

    hb wait ready members=3 --timeout 1m`,
		Action: plainWords(-1, runWait),
	}
}

// waitsLong is after how long hb wait says how things stand: longer than a node takes to
// start, and a cluster to elect a leader.
const waitsLong = 10 * time.Second

// sayWaiting tells whoever waits what is there so far.
func (c *call) sayWaiting(ctx context.Context, cl *client.Client, conditions []string) {
	s, err := cl.Status(ctx)
	if err != nil {
		return // the client says itself that the node is away
	}
	leader := "no leader"
	if s.Leader.ID != nil {
		leader = "leader " + orEmpty(s.Leader.Name)
	}
	fmt.Fprintf(c.stderr, "hb: waiting for %s: %d of %d members are alive, voters: %d, %s (hb members shows more)\n",
		strings.Join(conditions, " "), s.MembersAlive, s.Members, len(s.Voters), leader)
}

// waitFor waits until all conditions hold at once.
func (c *call) waitFor(ctx context.Context, cl *client.Client, conditions []string) error {
	if !c.quiet {
		late := time.AfterFunc(waitsLong, func() { c.sayWaiting(ctx, cl, conditions) })
		defer late.Stop()
	}
	err := cl.Wait(ctx, conditions)
	if i := slices.Index(conditions, "healthy"); i >= 0 && errors.Is(err, core.CodeError(core.CodeUsage)) { // a node before hb 0.5
		others := slices.Replace(slices.Clone(conditions), i, i+1, "quorum")
		for err = cl.Wait(ctx, others); err == nil; err = cl.Wait(ctx, others) {
			if s, err := cl.Status(ctx); err == nil && s.Health == "healthy" {
				break
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
	return err
}

func runWait(c *call) error {
	if len(c.words) == 0 {
		return usage("nothing to wait for").WithHint("hb help wait lists the conditions")
	}
	for _, word := range c.words {
		if _, err := api.ParseCondition(word); err != nil {
			return err
		}
	}
	cl, err := c.client()
	if err != nil {
		return err
	}
	ctx, cancel := c.waitContext()
	defer cancel()
	if err = c.waitFor(ctx, cl, c.words); errors.Is(err, client.ErrTimeout) {
		return core.Faultf(core.CodeTimeout, "this was not true within %v: %s", core.FormatDuration(c.Duration("timeout")), strings.Join(c.words, " ")).
			WithHint("hb status and hb members show the present state")
	}
	return err
}
