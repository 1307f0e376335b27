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
		Description: `Shows the cluster as this node sees it, and updates it all the time: the leader,
the log, the number of waiting and running tasks, the progress of running lists,
and each member with its stress (0 idle, 1000 saturated), round-trip time, tasks
(running/slots) and the number of log entries that it has yet to apply.

Below are recent events (without those of tasks, and only the newest
schedule-fired and schedule-skipped; hb events shows all) and, if there is room,
the newest tasks.

Keys: q quits, / shows only members whose row has certain words (dead, zone=a,
web1), and ? lists the others. If there are more than 50 members, those with a
problem come first until you sort them.

If the output is not a terminal, hb top prints one page, or more with --count or
--for. With TERM=dumb it prints page after page until you end it.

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
