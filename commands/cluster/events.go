package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// EventsCommand returns the command hb events.
func EventsCommand() *cli.Command {
	return &cli.Command{
		Name:        "events",
		Usage:       "print what happens in the cluster",
		Description: eventsHelp,
		Flags: call.GroupFlags([][2]string{
			{"Which events", "kind subject detail by since until brief follow"},
			{"A command for each event", "exec cursor-file"},
			{"When it ends", "count for no-reconnect"},
		}, append([]cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing new events (the default without --since)"},
			&cli.StringFlag{Name: "since", Usage: "print events from `TIME` on; TIME can also be the cursor that --json shows with an event, or 0 for all events that this node still has"},
			&cli.StringFlag{Name: "until", Usage: "print past events up to `TIME`"},
			&cli.BoolFlag{Name: "brief", Usage: "only the main events of the cluster"},
			&cli.StringFlag{Name: "cursor-file", Usage: "start at the position in `FILE`, if it exists, and keep it up to date"},
			&cli.StringSliceFlag{Name: "kind", Usage: "only events of this `KIND`; may be repeated, or a list"},
			&cli.StringSliceFlag{Name: "subject", Usage: "only events about this `SUBJECT`: a member, task, schedule or key; may be repeated"},
			&cli.StringSliceFlag{Name: "detail", Usage: "only events with exactly this `DETAIL`; may be repeated"},
			&cli.StringSliceFlag{Name: "by", Usage: "only events that `USER` caused; USER@MEMBER limits that to one member; may be repeated"},
			&cli.StringFlag{Name: "exec", Usage: "run `CMD` for each event instead of printing it"},
		}, call.StreamFlags()...)),
		Action: call.PlainAction(0, runEvents),
	}
}

// eventKinds are all kinds of events.
func eventKinds() []string {
	return append(render.ClusterEventKinds(), "task-submitted", "task-assigned", "task-done", "value-set", "value-unset")
}

func runEvents(c *call.Call) error {
	if err := call.CheckChoice(c, "kind", eventKinds()...); err != nil {
		return err
	}
	q := client.EventQuery{Since: c.String("since"), Kinds: c.List("kind"), Subjects: c.StringSlice("subject"), Details: c.StringSlice("detail"), By: c.StringSlice("by")}
	span, err := eventSpan(c, &q)
	if err != nil {
		return err
	}
	brief := c.Bool("brief")
	if brief && len(q.Kinds) == 0 {
		q.Kinds = render.StoredEventKinds()
	}
	q.Follow = c.Bool("follow") || q.Since == ""
	file := c.String("cursor-file")
	if err := readCursor(file, &q); err != nil {
		return err
	}
	if q.Since != "0" || q.After != (client.Place{}) { // a cursor file overrides the start time
		span.Since = time.Time{}
	}
	q.Begun = func(cursor string, at client.Place) error { return writeCursor(file, cursor, at) }
	s, err := c.NewStream()
	if err != nil {
		return err
	}
	return c.RunStream(s, func(ctx context.Context) error {
		if q.Since == "0" && file == "" {
			past, err := pastEvents(ctx, s.Client, &q, span, brief)
			for i := 0; i < len(past) && err == nil; i++ {
				if err = handleEvent(ctx, c, &past[i]); err == nil {
					err = s.Count()
				}
			}
			if err != nil || !q.Follow {
				return err
			}
		}
		return s.Client.Events(ctx, q, func(e *api.Event, at client.Place) error {
			if !span.Contains(e) || brief && render.Minor(e) {
				return nil
			}
			if err := handleEvent(ctx, c, e); err != nil {
				return err
			}
			if err := writeCursor(file, e.Cursor, at); err != nil {
				return err
			}
			return s.Count()
		})
	})
}

// eventSpan reads --since and --until. For a time it sets the cursor of q to the beginning.
func eventSpan(c *call.Call, q *client.EventQuery) (call.TimeSpan, error) {
	if c.IsSet("until") && c.Bool("follow") {
		return call.TimeSpan{}, call.Usagef("--until and --follow exclude each other").WithHint("--for ends hb events after a time")
	}
	since := q.Since
	if _, err := strconv.ParseUint(since, 10, 64); err == nil {
		since = ""
	} else if since != "" || c.IsSet("until") {
		q.Since = "0"
	}
	return c.SelectedSpan(since)
}

// handleEvent prints an event, or runs the user's command for it.
func handleEvent(ctx context.Context, c *call.Call, e *api.Event) error {
	if command := c.String("exec"); command != "" {
		return execForEvent(ctx, c, command, e)
	}
	return printEvent(c, e)
}

func printEvent(c *call.Call, e *api.Event) error {
	switch {
	case c.IsJSON():
		return render.JSON(c.Stdout, e)
	case c.Format == "plain":
		row := []string{e.Time.Format(time.RFC3339Nano), e.Kind, e.Subject, e.Detail}
		return (&render.Table{Rows: [][]string{row}}).Plain(c.Stdout)
	}
	_, err := fmt.Fprintln(c.Stdout, eventLine(e))
	return err
}

// eventLine formats an event as a line of text.
func eventLine(e *api.Event) string {
	line := fmt.Sprintf("%s  %-18s  %-26s  %s", call.Timestamp(e.Time),
		render.Safe(e.Kind), render.Safe(e.Subject), render.Safe(render.EventDetail(e)))
	return strings.TrimRight(line, " ")
}
