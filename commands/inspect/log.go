package inspect

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// maxEntry limits the size of an entry that a user appends.
const maxEntry = 64 << 10

// LogCommand returns the command hb log.
func LogCommand() *cli.Command {
	return &cli.Command{
		Name:  "log",
		Usage: "print the replicated log",
		Description: `Prints the entries of the replicated log. The log records every change to
members, tasks, schedules, locks and values, and the notes that users add. All
members have the entries in the same order. For the output of tasks, see
hb logs. The node's own messages are in the system journal.

Each line shows the entry's index, its term (a counter that rises with each
election), its time and the change. The output starts at the oldest entry that
this node still has, or at the index that you give with --from. It ends with the
newest entry that has taken effect on this node. On a terminal, hb shortens each
entry to three lines.

A node deletes old entries. If an entry that you ask for is gone, hb says so on
stderr, prints the others, and exits 1. With --json, the next entry then has the
key "missing_from", which is the index of the first missing entry. If a note is
not valid UTF-8, --json prints it in base64.

The log also holds requests that the cluster has refused. Their lines end with
(refused). For an old request, the node may no longer know whether it was
accepted or refused. Its line then ends with (outcome unknown). With --json, the
key "outcome" has the same information.

Examples:

    hb log --from 5 --count 10`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing new entries"},
			&cli.Uint64Flag{Name: "from", Usage: "start at index `N`"},
		}, call.StreamFlags()...),
		Action: call.PlainAction(0, runLog),
		Subcommands: []*cli.Command{{
			Name:      "append",
			Usage:     "write a note to the replicated log",
			ArgsUsage: "TEXT|-",
			Description: `Adds TEXT to the replicated log as a note. If TEXT is -, hb reads the note from
stdin. A note can have up to 64 KiB. Once a majority of the voters has the note
on disk, hb prints the note's index.

hb never sends a note twice. So if the leader or the connection to it fails just
then, the command can time out, and the note may or may not be in the log.

Examples:

    hb log append "web1 gets a new disk"`,
			Action: call.PlainAction(1, runAppend),
		}, {
			Name:  "status",
			Usage: "show how much of the log each member has",
			Description: `Asks each living member how much of the log it has. The columns are:

    COMMITTED  the last entry that the member knows to be committed
    APPLIED    the last entry that has taken effect on the member
    LAG        COMMITTED minus APPLIED
    LOG        the range of entries that the member stores
    SNAPSHOT   the last entry in its newest snapshot

If a member does not answer within a second, its row shows the last values that
it has reported. In a cluster of more than 50 members, hb shortens the table on
a terminal. The short table has only the voters, the members that are not alive,
and the members with the greatest LAG.

Examples:

    hb log status`,
			Action: call.PlainAction(0, runLogStatus),
		}},
	}
}

func runLog(c *call.Call) error {
	s, err := c.NewStream()
	if err != nil {
		return err
	}
	hasGap := false
	err = c.RunStream(s, func(ctx context.Context) error {
		warn := func(gap *client.GapError) {
			hasGap = true
			if !c.Quiet {
				fmt.Fprintf(c.Stderr, "hb: this node's log begins at entry %d: it has deleted the earlier ones and keeps only their result\n", gap.Next)
			}
		}
		return call.ReadLog(ctx, s.Client, c.Uint64("from"), c.Bool("follow"), warn, func(e *api.Entry) error {
			if err := printEntry(c, e); err != nil {
				return err
			}
			return s.Count()
		})
	})
	if err == nil && hasGap {
		return call.Exit(1)
	}
	return err
}

// entryLines is how many lines of a terminal an entry may take: one may be about thousands of
// members.
const entryLines = 3

func printEntry(c *call.Call, e *api.Entry) error {
	switch {
	case c.IsJSON():
		return render.JSON(c.Stdout, e)
	case c.Format == "plain":
		at := ""
		if e.Time != nil {
			at = e.Time.Format(time.RFC3339Nano)
		}
		return (&render.Table{Rows: [][]string{{e.Index, e.Term, at, e.Kind, e.Text}}}).Plain(c.Stdout)
	}
	at := "-"
	if e.Time != nil {
		at = call.Timestamp(*e.Time)
	}
	line := fmt.Sprintf("%8s  term %-3s  %-12s  %s", render.Safe(e.Index), render.Safe(e.Term), at, render.Safe(render.EntryText(e)))
	_, err := fmt.Fprintln(c.Stdout, render.Clip(line, entryLines*c.Width()))
	return err
}

func runAppend(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb log append needs a text, or - for the standard input")
	}
	entry := []byte(c.Words[0])
	if c.Words[0] == "-" {
		var err error
		if entry, err = io.ReadAll(io.LimitReader(c.App.Reader, maxEntry+1)); err != nil {
			return core.Faultf(core.CodeIO, "cannot read the standard input: %v", err)
		}
	}
	if len(entry) > maxEntry {
		return core.Faultf(core.CodeBadInput, "the entry is too big: at most %d bytes fit", maxEntry)
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	got, err := cl.Append(ctx, entry)
	if err != nil {
		return err
	}
	if c.IsJSON() {
		return render.JSON(c.Stdout, render.Record("hb.appended/1", *got))
	}
	_, err = fmt.Fprintln(c.Stdout, got.Index)
	return err
}
