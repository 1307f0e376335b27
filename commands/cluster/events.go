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
		Name:  "events",
		Usage: "print what happens in the cluster",
		Description: `Prints events as they happen, one per line: time, kind, subject and detail. With
--since or --until it prints past events in the order of their times, and ends;
with -f it then goes on with new ones. If the node restarts, hb events continues
where it was, and does not repeat events from the replicated log.

` + call.TimeHelp + `

--brief tells what happened to the cluster in few lines. It leaves out tasks and
values, and most of what only this node thinks of members; what happened to many
members at once shares a line:

    hb events --since yesterday --brief

Each node keeps its last 5,000 to 10,000 events of tasks and values in memory,
schedule-fired and schedule-skipped among them. It stores all others on disk for
30 days, up to 4 MiB: about 25,000 events.

Kinds of events:

    member-alive, member-suspect, member-dead, member-left, member-unreachable
                      what this node sees of a member
    agreed-up, agreed-down
                      a member is up or down, as the majority agrees
    link-down, link-up
                      the direct link between two members is broken, or no longer
    member-impaired, member-working
                      a member that is up gets no tasks, or gets some again
    drained, resumed  a member gets no new tasks from now on, or gets some again
    leader, voters    the leader, or the voters, have changed
    vote-moved, address-moved
                      what hb has moved, why, and which setting prevents it
    task-submitted, task-assigned, task-done
    schedule-fired, schedule-skipped
    schedule-failed   the first failure of a schedule after a success
    schedule-overdue  a schedule has not succeeded within its --overdue-after
    schedule-recovered
                      its first success after one of these two
    value-set, value-unset
    lock-acquired, lock-released
                      a service has got its lock, or has given it up, and why
    lock-lost         the lease of a lock's holder has expired
    lock-blocked      no waiter is ready to take a lock over
    admin             what else an administrator did, and who it was
    health            the HEALTH in hb status of this node has changed, for at
                      least two seconds
    gap               events up to this time are missing, and why; only a --kind
                      that excludes all missing events hides it

The detail of agreed-down is the reason: crash (the member does not answer),
unreachable (it lives, but the leader has no path to it, not even by a relay),
unsteady (it was suspected repeatedly), shutdown (it was stopped), restart (it
will be back in a moment, as in an upgrade), overdue (it was not back within
five minutes), left or forgotten.

An admin event names the user and the change: a member's vote or tags changed,
another leader asked for, a token created or revoked, a key rotated, or a
schedule set, paused or removed. With --kind admin, hb also prints the members
that a user drained, resumed, forgot or took out of the cluster. The cluster
remembers the last thousand of all these, so every node has them, even those
from before its start:

    hb events --kind admin --since 0

The node logs agreed-up, agreed-down, leader and admin events and what users
drained or resumed, too, many at once in one line: journalctl -u hb shows them.

--exec runs CMD with sh -c for each event, one at a time. The event is on its
stdin as JSON; its kind and subject are in HB_EVENT_KIND and HB_EVENT_SUBJECT.
If CMD fails, hb runs it again after a second, then after twice as long each
time, up to a minute; later events wait.

--cursor-file stores the position of the last event handled, and at the first
start the position at which it began. The next start continues there and misses
no event that the node still has. If hb stops between CMD and the write to the
file, CMD gets one event twice.

    hb events --kind agreed-down --detail crash --detail overdue \
        --cursor-file /var/lib/page/cursor --exec /usr/local/bin/page`,
		Flags: call.GroupFlags([][2]string{
			{"Which events", "kind subject detail by since until brief follow"},
			{"A command for each event", "exec cursor-file"},
			{"When it ends", "count for no-reconnect"},
		}, append([]cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing new events (the default without --since)"},
			&cli.StringFlag{Name: "since", Usage: "print events from `TIME` on, or after a cursor, the number that --json shows with each event; 0: all that this node still has"},
			&cli.StringFlag{Name: "until", Usage: "print past events up to `TIME`"},
			&cli.BoolFlag{Name: "brief", Usage: "only the main events of the cluster"},
			&cli.StringFlag{Name: "cursor-file", Usage: "start at the position in `FILE`, if it exists, and keep it up to date"},
			&cli.StringSliceFlag{Name: "kind", Usage: "only events of this `KIND`; may be repeated, or a list"},
			&cli.StringSliceFlag{Name: "subject", Usage: "only events about this `SUBJECT`: a member, task, schedule or key; may be repeated"},
			&cli.StringSliceFlag{Name: "detail", Usage: "only events with exactly this `DETAIL`; may be repeated"},
			&cli.StringSliceFlag{Name: "by", Usage: "only events that this `USER`, on any member, or USER@MEMBER caused; may be repeated"},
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
