package maintain

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// VotersCommand returns the command hb voters.
func VotersCommand() *cli.Command {
	noWait := &cli.BoolFlag{Name: "no-wait", Usage: "return once the change is in the replicated log; do not wait until it is done"}
	return &cli.Command{
		Name:  "voters",
		Usage: "list and change which members vote",
		Description: votersHelp + `

An entry of the replicated log is committed once a majority of the voters has it
on disk; the other members only copy the log. The leader keeps as many voters as
hb voters set says, if there are enough members: 3 voters survive the loss of
one, 5 the loss of two. A voter that has been down for ten seconds is replaced
by a member that has been up for at least as long, in one step. The leader never
goes below the set number on its own.

One ranking decides who gets and who loses a vote. The first difference counts:

    1. Members that joined with --forget-after hold no majority, unless they are
       promoted or too few others exist. A dead voter keeps its vote for that.
    2. Voters are up. One that has lost its log is replaced at once.
    3. Promoted members vote, and demoted ones do not.
    4. Permanent members come first, then those that are often down, then those
       with --forget-after. Often means three outages without an hour of uptime
       in between, or a downtime of about nine hours. An outage adds at most
       eight hours to that, a shutdown twelve, up to 16; a day of uptime takes
       one off. An orderly stop of less than five minutes is no outage.
    5. No zone holds a majority, or else the one with the most permanent
       members, up or down. Then the voters are spread evenly over the zones.
    6. Less downtime, if the difference is about two hours or more.

Equal members cause no move; of equal candidates the oldest gets a free vote. A
move that can wait is made alone, ten seconds after the last, and only while the
voters work. A single vote moves only on request, or away from a member with
--forget-after. The voters change only once a majority of the new ones has
answered. If the leader's own vote moves, another voter becomes leader first.

hb events --kind vote-moved --since 0 lists the moves, with their reasons. hb
check warns if members with --forget-after hold the majority, and hb status says
if one zone does although it need not. hb voters promote overrules the leader.

hb voters is the same as hb voters list.

Examples:

    hb voters`,
		Action: call.PlainAction(0, runVoters),
		Subcommands: []*cli.Command{
			{Name: "list", Usage: "list the members and whether they vote, and why", Description: votersHelp + `

Examples:

    hb voters list --json`, Action: call.PlainAction(0, runVoters)},
			{Name: "set", Usage: "set the number of voters", ArgsUsage: "1|3|5|7", Flags: []cli.Flag{noWait}, Action: call.PlainAction(1, runVotersSet),
				Description: `Sets how many members vote, and waits until they do. If there are fewer members,
the largest possible odd number of them votes.

Examples:

    hb voters set 5 --no-wait`},
			{Name: "promote", Usage: "make a member a voter", ArgsUsage: "NODE", Flags: []cli.Flag{noWait}, Action: call.PlainAction(1, setVote("promoted")),
				Description: `Gives a member (a name or an ID) a vote once it has copied the log and has been
up for ten seconds, and waits until then. In the same step, a voter that nobody
promoted loses its vote. A promoted voter is replaced only while it is down, and
votes again when it is back.

Examples:

    hb voters promote web2`},
			{Name: "demote", Usage: "take a member's vote away", ArgsUsage: "NODE", Flags: []cli.Flag{
				&cli.BoolFlag{Name: "force", Usage: "demote it even if no other member can take its place"}, noWait,
			}, Action: call.PlainAction(1, setVote("demoted")),
				Description: `Gives a member's vote to another member in one step, and waits until this is
done. The leader will not make the member a voter again. If it leads, another
member becomes leader first. hb refuses if no other member can take its place;
with --force there is one voter less.

Examples:

    hb voters demote --force --no-wait web3`},
			{Name: "auto", Usage: "let the leader decide whether a member votes", ArgsUsage: "NODE", Flags: []cli.Flag{noWait}, Action: call.PlainAction(1, setVote("auto")),
				Description: `Ends the effect of hb voters promote or demote on a member.

Examples:

    hb voters auto web2`},
		},
	}
}

const votersHelp = `Lists the members, voters first:

    ROLE       leader, voter, learner (copies the log, to vote soon) or member
    MATCH      the last log entry that the member has on disk, as the leader knows
    APPLIED    the last log entry that the member says it has applied
    AGREED     up or down, as the majority sees it, and SINCE when
    ZONE       its tag zone; the leader spreads the voters over the zones
    SETTING    promoted or demoted by an administrator, or auto: the leader decides
    WHY        why it has this role, or what the leader waits for

Without a leader, what only a leader knows is "-".`

func runVoters(c *call.Call) error {
	return withVoters(c, func(ctx context.Context, cl *client.Client) (*api.Voters, error) { return cl.Voters(ctx) }, nil)
}

func runVotersSet(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb voters set needs a number: 1, 3, 5 or 7")
	}
	n, err := strconv.Atoi(c.Words[0])
	if err != nil || n != 1 && n != 3 && n != 5 && n != 7 {
		return call.Usagef("hb voters set %s: must be 1, 3, 5 or 7", c.Words[0])
	}
	return withVoters(c, func(ctx context.Context, cl *client.Client) (*api.Voters, error) {
		return cl.SetVoters(ctx, n)
	},
		func(v *api.Voters) (bool, string) { return settled(v), "" })
}

// setVote returns the action that changes one member's vote.
func setVote(wish string) func(*call.Call) error {
	return func(c *call.Call) error {
		if len(c.Words) == 0 {
			return call.Usagef("%s needs a member's name or ID", c.Name())
		}
		who := c.Words[0]
		set := func(ctx context.Context, cl *client.Client) (*api.Voters, error) {
			return cl.SetVote(ctx, who, wish, wish == "demoted" && c.Bool("force"))
		}
		return withVoters(c, set, func(v *api.Voters) (bool, string) {
			for _, m := range v.Members {
				if m.Name != who && m.ID != who {
					continue
				}
				votes := m.Role == "leader" || m.Role == "voter"
				return settled(v) && (wish == "auto" || votes == (wish == "promoted")), fmt.Sprintf("%s (%s)", m.Name, m.Why)
			}
			return settled(v), ""
		})
	}
}

func settled(v *api.Voters) bool { return v.Settled != nil && *v.Settled && !v.Changing }

// withVoters sends a request, waits until done reports true if it is not nil, and prints the
// voters.
func withVoters(c *call.Call, ask func(context.Context, *client.Client) (*api.Voters, error), done func(*api.Voters) (bool, string)) error {
	ctx, cl, release, err := c.Connect()
	if err != nil {
		return err
	}
	defer release()
	v, err := ask(ctx, cl)
	if err != nil {
		return err
	}
	if done != nil && !c.Bool("no-wait") {
		if v, err = awaitVoters(ctx, cl, v, done); err != nil {
			return err
		}
	}
	if err := printVoters(c, v); err != nil {
		return err
	}
	if v.Voting < v.Target && !c.Quiet {
		fmt.Fprintf(c.Stderr, "%d of %d wanted voters: %s\n", v.Voting, v.Target, render.Safe(whyFewer(v)))
	}
	if hint := render.VotersAdvice(v); hint != "" {
		c.Console().Tipf("%s", hint)
	}
	return nil
}

func whyFewer(v *api.Voters) string {
	able := render.AbleToVote(v)
	switch {
	case able >= v.Target:
		return "more follow as they catch up"
	case able == 1:
		return "only 1 member can vote"
	case able%2 == 1:
		return fmt.Sprintf("only %d members can vote", able)
	}
	return fmt.Sprintf("only %d members can vote, and an even number of voters is no safer than one fewer", able)
}

// awaitVoters polls until the requested change is complete.
func awaitVoters(ctx context.Context, cl *client.Client, v *api.Voters, done func(*api.Voters) (bool, string)) (*api.Voters, error) {
	for {
		ok, state := done(v)
		if ok {
			return v, nil
		}
		late := time.NewTimer(votersPollInterval)
		select {
		case <-late.C:
		case <-ctx.Done():
			late.Stop()
			f := core.Faultf(core.CodeTimeout, "the change is in the log, but not complete yet")
			if state != "" {
				f.Message += ": " + state
			}
			return nil, f.WithHint("hb voters list shows what the leader waits for; --timeout waits longer, --no-wait not at all")
		}
		again, err := cl.Voters(ctx)
		if err != nil {
			if ctx.Err() != nil {
				continue // it says so above
			}
			return nil, err
		}
		v = again
	}
}

// votersPollInterval is how often awaitVoters polls.
const votersPollInterval = 100 * time.Millisecond

func printVoters(c *call.Call, v *api.Voters) error {
	t := &render.Table{
		Header: []string{"NAME", "ROLE", "MATCH", "APPLIED", "AGREED", "SINCE", "ZONE", "SETTING", "WHY"},
		Shrink: []int{0, 6, 8},
		Drop:   []int{5, 6, 3},
		Paint:  5,
	}
	var records []any
	others := 0
	for _, m := range v.Members {
		if c.Console().Crowded(len(v.Members)) && m.Role == "member" && m.Wish == "auto" {
			others++
			continue
		}
		since := ""
		if m.Since != nil {
			since = m.Since.Local().Format(time.DateTime)
			if c.Format == "plain" {
				since = m.Since.Format(time.RFC3339)
			}
		}
		why := m.Why
		if c.Format == "table" { // scripts may match the node's words
			why = strings.NewReplacer("stands by: all places are taken", "standby: there are enough voters",
				"stands by: an even number would survive no more", "standby: one more voter would add no fault tolerance").Replace(why)
		}
		if c.Format == "table" && slices.ContainsFunc(v.Members, func(o api.Voter) bool { return o.Name == m.Name && o.ID != m.ID }) {
			why = "ID " + m.ID + "; " + why // commands need it
		}
		t.Rows = append(t.Rows, []string{
			m.Name, m.Role, render.Text(m.Match), render.Text(m.Applied), render.Text(m.Agreed), since, render.Text(m.Zone), m.Wish, why,
		})
		records = append(records, render.Record("hb.voter/1", m))
	}
	if err := c.Print(v, records, t); err != nil || others == 0 || c.Quiet {
		return err
	}
	_, err := fmt.Fprintf(c.Stderr, "and %d members that do not vote\n", others)
	return err
}
