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
		Description: `Shows the cluster as this node sees it, and keeps the screen up to date. The
first lines show the leader, the state of the log, how many tasks are waiting
and running, and the progress of lists.

Each member has a row. It shows the member's stress (0 is idle, 1000 is
saturated), round-trip time, running tasks and slots. LAG is the number of log
entries that the member has not applied yet.

Below the members are the tasks that run, with the time that they have taken so
far, and the running lines of the oldest lists. If there is room, the newest
tasks that wait or have ended follow. Then come the recent events, without those
about tasks. A frequent schedule could fill the screen, so hb shows only the
newest schedule-fired event and the newest schedule-skipped event. To see all
events, use hb events.

Press q to quit, and ? for a list of all keys. To filter the members, press /
and type some words, such as dead, zone=a or web1. In a cluster of more than 50
members, the default order puts members with a problem first.

If the output is not a terminal, hb prints one screen and exits. To get more
screens, give --count or --for. With TERM=dumb, hb prints one screen after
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
