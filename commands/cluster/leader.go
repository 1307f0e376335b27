package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/locks"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// LeaderCommand returns the command hb leader.
func LeaderCommand() *cli.Command {
	return &cli.Command{
		Name:  "leader",
		Usage: "show which member leads, confirmed by a quorum",
		Description: `Prints the leader: the member that orders all changes to the cluster and assigns
its tasks. hb asks a majority of the voters to confirm the answer, so the answer
is never out of date. Without a majority hb leader prints "unknown" after two
seconds and exits 106.

With -q or --is-self, hb prints nothing. It exits 0 if this node is the leader,
and 1 if it is not. To run a command only on the leader, use hb leader run
instead of this test. It is safer, because it stops your command when the leader
changes.

With --stale, this node answers without asking the voters, so the command also
works without a majority. It prints the leader that this node last knew, and
says how old that information is. Another member may have become leader since.

The fields of -o plain are NAME, ID, ADDRESS, TERM, CONFIRMED and AGE.

Examples:

    hb leader
    hb leader --is-self || echo "another member leads"`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "is-self", Usage: "exit 0 if this node is the leader, and 1 if not; print nothing unless you give -o"},
			&cli.BoolFlag{Name: "stale", Usage: "print the leader that this node last knew, without asking others"},
			&cli.BoolFlag{Name: "wait", Usage: "wait until there is a leader"},
			&cli.BoolFlag{Name: "watch", Usage: "print the time and the leader at each change"},
		}, call.StreamFlags()...),
		Action: call.PlainAction(0, runLeader),
		Subcommands: []*cli.Command{locks.LeaderRunCommand(), {
			Name:      "transfer",
			Usage:     "make another voter the leader",
			ArgsUsage: "[NODE]",
			Description: `Makes the voter NODE (a name or an ID) the leader, and prints the new leader.
Without NODE, the present leader chooses the best voter. Other hb commands do
not fail during the change. If another voter wins the election, hb tries again,
and exits 1 after the third try. It exits 124 if the leader does not change
within five seconds; a change may then still happen.

Examples:

    hb leader transfer web2`,
			Action: call.PlainAction(1, runTransfer),
		}},
	}
}

func runLeader(c *call.Call) error {
	if c.Bool("watch") {
		return c.Watch(lookAtLeader(c))
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	ctx, cancel, err := c.RequestContext()
	if c.Bool("wait") {
		ctx, cancel = c.WaitContext()
		if err = c.WaitFor(ctx, cl, []string{"leader"}); errors.Is(err, client.ErrTimeout) {
			err = core.Faultf(core.CodeTimeout, "no leader within %v", core.FormatDuration(c.Duration("timeout"))).WithHint("hb status says why there is none")
		}
	}
	if err != nil {
		return err
	}
	defer cancel()
	asked := c.Bool("is-self") || c.Quiet
	l, err := cl.Leader(ctx, c.Bool("stale"))
	switch {
	case errors.Is(err, client.ErrNoQuorum):
		l = &api.Leader{Schema: "hb.leader/1"}
	case err != nil:
		return err
	case l.ID == nil:
		err = core.Faultf(core.CodeNoQuorum, "this node knows no leader")
	}
	if !asked || c.Format != "table" {
		if printErr := printLeader(c, l); printErr != nil {
			return printErr
		}
	}
	if err == nil && asked && !l.Self {
		return call.Exit(1)
	}
	return err
}

func lookAtLeader(c *call.Call) func(context.Context, *client.Client) (string, func() error, error) {
	first := true
	return func(ctx context.Context, cl *client.Client) (string, func() error, error) {
		l, err := cl.Leader(ctx, c.Bool("stale"))
		if errors.Is(err, client.ErrNoQuorum) {
			l, err = &api.Leader{Schema: "hb.leader/1"}, nil
		}
		if err != nil {
			return "", nil, err
		}
		state := render.Text(l.ID) + " " + render.Text(l.Term)
		return state, func() error {
			if c.Format != "table" {
				return printLeader(c, l)
			}
			defer func() { first = false }()
			return printLeaderChange(c, l, first)
		}, nil
	}
}

func runTransfer(c *call.Call) error {
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	to := ""
	if len(c.Words) > 0 {
		to = c.Words[0]
	}
	l, err := cl.Transfer(ctx, to)
	if err != nil {
		return err
	}
	// The transfer has succeeded even if no majority confirms it in time.
	if confirmed, err := cl.Leader(ctx, false); err == nil && render.Text(confirmed.ID) == render.Text(l.ID) {
		l = confirmed
	}
	return printLeader(c, l)
}

func printLeader(c *call.Call, l *api.Leader) error {
	if l.ID == nil && !c.IsJSON() {
		_, err := fmt.Fprintln(c.Stdout, "unknown")
		return err
	}
	return c.Print(l, []any{l}, leaderTable(l))
}

func leaderTable(l *api.Leader) *render.Table {
	confirmed, age := "no", ""
	if l.Confirmed {
		confirmed = "yes"
	}
	if l.Age != nil && !l.Confirmed {
		age = time.Duration(*l.Age * float64(time.Second)).Round(time.Millisecond).String()
	}
	return &render.Table{
		Header: []string{"NAME", "ID", "ADDRESS", "TERM", "CONFIRMED", "AGE"},
		Rows:   [][]string{{render.Text(l.Name), render.Text(l.ID), render.Text(l.Address), render.Text(l.Term), confirmed, age}},
		Drop:   []string{"AGE", "ADDRESS"},
		Paint:  "CONFIRMED",
	}
}

// printLeaderChange appends a new leader, with the time, to the list on the terminal.
func printLeaderChange(c *call.Call, l *api.Leader, first bool) error {
	t := leaderTable(l)
	t.Header = append([]string{"TIME"}, t.Header...)
	t.Rows[0] = append([]string{time.Now().Format(time.TimeOnly)}, t.Rows[0]...)
	t.Drop, t.Bare = []string{"AGE", "ADDRESS", "CONFIRMED", "ID"}, !first
	if l.ID == nil {
		t.Rows[0][1] = "unknown"
	}
	return t.Write(c.Stdout, c.Width(), c.Color())
}
