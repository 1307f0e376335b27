package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// maxEntry bounds an entry of the user's own.
const maxEntry = 64 << 10

func logCommand() *cli.Command {
	return &cli.Command{
		Name:  "log",
		Usage: "print the replicated log",
		Description: `Prints the entries of the replicated log: all changes to members, tasks,
schedules, locks, values and notes, in the order on which the members agree.
(The output of tasks is in hb logs, that of the node in the system journal.)
Each line has the index, the term, the time and the change. It starts at the
oldest entry that this node still has, or at --from, and ends at the last one
that the node has applied. A terminal shows at most three lines of an entry.

A node deletes old entries. If one that is due is gone, hb log says so on the
standard error and goes on; with --json the next entry has missing_from. A note
that is not UTF-8 has its bytes in base64 there.

The log also holds requests that the cluster refused. They end with (refused),
or with (outcome unknown) if they are too old; --json has it in outcome.

Examples:

    hb log --from 5 --count 10`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep printing new entries"},
			&cli.Uint64Flag{Name: "from", Usage: "start at index `N`"},
		}, streamFlags()...),
		Action: plainWords(0, runLog),
		Subcommands: []*cli.Command{{
			Name:      "append",
			Usage:     "write a note to the replicated log",
			ArgsUsage: "TEXT|-",
			Description: `Writes TEXT (-: stdin), at most 64 KiB, as a note to the replicated log, and
prints its index once a majority of the voters has it on disk.

Examples:

    hb log append "web1 gets a new disk"`,
			Action: plainWords(1, runAppend),
		}, {
			Name:  "status",
			Usage: "show how far the log of each member is",
			Description: `Asks each living member how far its log is. COMMITTED is the last entry that it
knows to be committed, APPLIED the last one that it has applied, and LAG the
difference. LOG is the range of entries that it stores, SNAPSHOT the last entry
in its newest snapshot. If a member does not answer within a second, its row
shows what its last heartbeats said. Of more than 50 members a terminal shows
those that vote, are not alive or are furthest behind.

Examples:

    hb log status`,
			Action: plainWords(0, runLogStatus),
		}},
	}
}

func runLog(c *call) error {
	s, err := c.newStream()
	if err != nil {
		return err
	}
	return c.runStream(s, func(ctx context.Context) error {
		warn := func(gap *client.GapError) {
			if !c.quiet {
				fmt.Fprintf(c.stderr, "hb: this node's log begins at entry %d: it has deleted the earlier ones and keeps only their result\n", gap.Next)
			}
		}
		return readLog(ctx, s.client, c.Uint64("from"), c.Bool("follow"), warn, func(e *api.Entry) error {
			if err := printEntry(c, e); err != nil {
				return err
			}
			return s.counted()
		})
	})
}

// readLog is like Client.Log, but goes on after a gap, which it passes to warn and marks in the next entry.
func readLog(ctx context.Context, cl *client.Client, from uint64, follow bool, warn func(*client.GapError), each func(*api.Entry) error) error {
	var missing *string
	for {
		err := cl.Log(ctx, from, follow, func(e *api.Entry) error {
			e.MissingFrom, missing = missing, nil
			return each(e)
		})
		gap, is := errors.AsType[*client.GapError](err)
		if !is {
			return err
		}
		warn(gap)
		from, missing = gap.Next, cmp.Or(missing, new(strconv.FormatUint(gap.From, 10)))
	}
}

// entryLines is how many lines of a terminal an entry may take: one may be about thousands of
// members.
const entryLines = 3

func printEntry(c *call, e *api.Entry) error {
	switch {
	case c.isJSON():
		return render.JSON(c.stdout, e)
	case c.form == "plain":
		at := ""
		if e.Time != nil {
			at = e.Time.Format(time.RFC3339Nano)
		}
		return (&render.Table{Rows: [][]string{{e.Index, e.Term, at, e.Kind, e.Text}}}).Plain(c.stdout)
	}
	at := "-"
	if e.Time != nil {
		at = stampOf(*e.Time)
	}
	line := fmt.Sprintf("%8s  term %-3s  %-12s  %s", render.Safe(e.Index), render.Safe(e.Term), at, render.Safe(render.EntryText(e)))
	_, err := fmt.Fprintln(c.stdout, render.Clip(line, entryLines*c.width()))
	return err
}

func runAppend(c *call) error {
	if len(c.words) == 0 {
		return usage("hb log append needs a text, or - for the standard input")
	}
	entry := []byte(c.words[0])
	if c.words[0] == "-" {
		var err error
		if entry, err = io.ReadAll(io.LimitReader(c.App.Reader, maxEntry+1)); err != nil {
			return core.Faultf(core.CodeIO, "cannot read the standard input: %v", err)
		}
	}
	if len(entry) > maxEntry {
		return core.Faultf(core.CodeBadInput, "the entry is too big: at most %d bytes fit", maxEntry)
	}
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	got, err := cl.Append(ctx, entry)
	if err != nil {
		return err
	}
	if c.isJSON() {
		return render.JSON(c.stdout, render.Record("hb.appended/1", *got))
	}
	_, err = fmt.Fprintln(c.stdout, got.Index)
	return err
}
