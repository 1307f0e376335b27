package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/cluster/top"
	"hb/core"
)

// TopCommand returns the command hb top.
func TopCommand() *cli.Command {
	return &cli.Command{
		Name:  "top",
		Usage: "watch members, tasks and events on the terminal",
		Description: `Shows the cluster as this node sees it, and keeps the screen up to date. At the
top are the leader, the log, the numbers of waiting and running tasks, and the
progress of running lists. Each member has a row with its stress (0 is idle,
1000 is saturated), its round-trip time, its running tasks and its slots, and
the number of log entries that it has yet to apply.

Below the members are recent events and, if there is room, the newest tasks. hb
top hides events about tasks. Of the schedule-fired and schedule-skipped events,
it shows only the newest. hb events shows all events.

Press q to quit, and ? for a list of all keys. Press / to show only the members
whose row has certain words, such as dead, zone=a or web1. With more than 50
members, those with a problem are listed first, unless you have chosen a sort
order.

If the output is not a terminal, hb top prints its screen once and exits;
--count and --for make it print more. With TERM=dumb it prints one screen after
another until you stop it.

Examples:

    hb top --sort stress --count 2`,
		Flags: append([]cli.Flag{
			&cli.DurationFlag{Name: "every", Value: time.Second, Usage: "update every `DURATION` (default: 1s)"},
			&cli.StringFlag{Name: "sort", Usage: "sort by `COLUMN` at first: " + strings.Join(top.SortColumns(), ", ")},
		}, call.StreamFlags()...),
		Action: call.PlainAction(0, runTop),
	}
}

func runTop(c *call.Call) error {
	sort := c.String("sort")
	if c.IsSet("sort") && !slices.Contains(top.SortColumns(), sort) {
		return call.Usagef("--sort %s: must be one of %s", sort, strings.Join(top.SortColumns(), ", "))
	}
	every := c.Duration("every")
	if every < 100*time.Millisecond {
		return call.Usagef("--every %v: at least 100ms", core.FormatDuration(every))
	}
	if c.Format == "plain" {
		return call.Usagef("-o plain: hb members and hb status have lines for programs; hb top has -o json")
	}
	return c.Live(top.New(c.Console(), sort), every)
}
