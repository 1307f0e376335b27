package commands

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/ledger"
)

func eventsCommand() *cli.Command {
	return &cli.Command{
		Name:  "events",
		Usage: "print what happens in the cluster",
		Description: `Prints events as they happen, one per line: time, kind, subject and detail. With
--since it prints past events and ends; with -f it then goes on with new ones.
If the node restarts, hb events continues where it was, and does not repeat
events from the replicated log.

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
    task-submitted, task-assigned, task-done
    schedule-fired, schedule-skipped
    value-set, value-unset
    lock-acquired, lock-released
                      a service has got its lock, or has given it up, and why
    lock-lost         the lease of a lock's holder has expired
    lock-blocked      no waiter is ready to take a lock over
    admin             what else an administrator did, and who it was
    health            the HEALTH in hb status of this node has changed, for at
                      least two seconds
    gap               events before this one were lost, because nobody read them in
                      time; no flag hides it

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
		Flags: inGroups([][2]string{
			{"Which events", "kind subject detail by since follow"},
			{"A command for each event", "exec cursor-file"},
			{"When it ends", "count for no-reconnect"},
		}, append([]cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing new events (the default without --since)"},
			&cli.StringFlag{Name: "since", Usage: "print events of the last `DURATION`, like 10m, or after a cursor, the number that --json shows with each event; 0: all that this node still has"},
			&cli.StringFlag{Name: "cursor-file", Usage: "start at the position in `FILE`, if it exists, and keep it up to date"},
			&cli.StringSliceFlag{Name: "kind", Usage: "only events of this `KIND`; may be repeated, or a list"},
			&cli.StringSliceFlag{Name: "subject", Usage: "only events about this `SUBJECT`: a member, task, schedule or key; may be repeated"},
			&cli.StringSliceFlag{Name: "detail", Usage: "only events with exactly this `DETAIL`; may be repeated"},
			&cli.StringSliceFlag{Name: "by", Usage: "only events that this `USER`, on any member, or USER@MEMBER caused; may be repeated"},
			&cli.StringFlag{Name: "exec", Usage: "run `CMD` for each event instead of printing it"},
		}, streamFlags()...)),
		Action: plainWords(0, runEvents),
	}
}

// eventKinds are all kinds of events.
func eventKinds() []string {
	return append(render.MemberEventKinds(), "leader", "voters", "task-submitted", "task-assigned", "task-done", "schedule-fired", "schedule-skipped", "value-set", "value-unset",
		ledger.LockAcquired, ledger.LockReleased, ledger.LockLost, ledger.LockBlocked, ledger.Administered, "health", "gap")
}

func runEvents(c *call) error {
	if err := checkChoice(c, "kind", eventKinds()...); err != nil {
		return err
	}
	q := client.EventQuery{Since: c.String("since"), Kinds: c.listed("kind"), Subjects: c.StringSlice("subject"), Details: c.StringSlice("detail"), By: c.StringSlice("by")}
	from, err := eventsFrom(&q)
	if err != nil {
		return err
	}
	q.Follow = c.Bool("follow") || q.Since == ""
	file := c.String("cursor-file")
	if err := readCursor(file, &q); err != nil {
		return err
	}
	if q.Since != "0" || q.After != (client.Place{}) { // where a file says, nothing is too old
		from = time.Time{}
	}
	q.Begun = func(cursor string, at client.Place) error { return writeCursor(file, cursor, at) }
	s, err := c.newStream()
	if err != nil {
		return err
	}
	return c.runStream(s, func(ctx context.Context) error {
		return s.client.Events(ctx, q, func(e *api.Event, at client.Place) error {
			if e.Time.Before(from) {
				return nil
			}
			if err := c.handleEvent(ctx, e); err != nil {
				return err
			}
			if err := writeCursor(file, e.Cursor, at); err != nil {
				return err
			}
			return s.counted()
		})
	})
}

// eventsFrom reads --since. Of a duration it makes the cursor for everything, and the time
// before which events are left out.
func eventsFrom(q *client.EventQuery) (from time.Time, err error) {
	if _, err := strconv.ParseUint(q.Since, 10, 64); err == nil || q.Since == "" {
		return time.Time{}, nil
	}
	ago, err := core.ParseDuration(q.Since)
	if err != nil || ago <= 0 {
		return time.Time{}, usage("--since %s: must be a duration, like 10m, or the cursor of an event, which is a number", q.Since)
	}
	q.Since = "0"
	return time.Now().Add(-ago), nil
}

// handleEvent prints an event, or has the user's command see it.
func (c *call) handleEvent(ctx context.Context, e *api.Event) error {
	if command := c.String("exec"); command != "" {
		return c.execForEvent(ctx, command, e)
	}
	return printEvent(c, e)
}

func printEvent(c *call, e *api.Event) error {
	switch {
	case c.isJSON():
		return render.JSON(c.stdout, e)
	case c.form == "plain":
		row := []string{e.Time.Format(time.RFC3339Nano), e.Kind, e.Subject, e.Detail}
		return (&render.Table{Rows: [][]string{row}}).Plain(c.stdout)
	}
	_, err := fmt.Fprintln(c.stdout, eventLine(e))
	return err
}

// eventLine is an event for people.
func eventLine(e *api.Event) string {
	form := "15:04:05.000"
	if e.Time.Local().Format(time.DateOnly) != time.Now().Format(time.DateOnly) {
		form = "2006-01-02T15:04:05" // one column, for awk
	}
	line := fmt.Sprintf("%s  %-18s  %-26s  %s", e.Time.Local().Format(form),
		render.Safe(e.Kind), render.Safe(e.Subject), render.Safe(render.EventDetail(e)))
	return strings.TrimRight(line, " ")
}
