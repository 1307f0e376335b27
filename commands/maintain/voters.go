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
on disk. Members that do not vote just copy the log. A cluster with 3 voters
survives the loss of one voter, and a cluster with 5 survives the loss of two.

You choose the number of voters with hb voters set. The leader maintains that
number, as long as there are enough members. When a voter has been down for ten
seconds, the leader moves the vote to a member that has been up for at least ten
seconds. If there is no such member, the voter keeps its vote.

HOW THE LEADER CHOOSES THE VOTERS

The leader follows these rules. If two rules conflict, the earlier one wins.

    1. Temporary machines (--forget-after) must not hold a majority of the
       votes, because they may never come back. So a dead voter keeps its vote
       if moving the vote would give temporary machines a majority. For this
       rule, a machine that you have promoted counts as permanent. The rule does
       not apply if the cluster has too few permanent members.
    2. Voters should be up. A voter that has lost its log is replaced at once.
    3. Members that you have promoted vote. Members that you have demoted do
       not vote.
    4. The leader prefers permanent members that are usually up. Its second
       choice is permanent members that are often down, and its last choice is
       temporary machines.
    5. No zone should hold a majority of the votes. If that is unavoidable, the
       majority goes to the zone with the most permanent members (including
       those that are down). Apart from that, the leader spreads the voters
       evenly over the zones.
    6. The leader prefers members with little recent downtime (see below). It
       moves a vote only for a difference of about two hours or more.

If another member is only as good as a voter by these rules, the voter keeps its
vote. When the leader needs a new voter and several members are equally good, it
takes the one that joined first. To overrule the leader's choice, use hb voters
promote.

DOWNTIME AND OUTAGES

The cluster keeps a total of each member's recent downtime. Each outage adds to
that total, and each day of uptime takes one hour off it. The total never
exceeds 16 hours. An orderly restart of less than five minutes does not count as
an outage.

For rule 4, a member is "often down" once its total reaches about nine hours.
Shutting the machine down for one night can be enough for that. One crash alone
is not enough, because it adds at most eight hours, however long the machine
stays down. A member is also "often down" after three outages that are less than
an hour apart.

WHEN VOTES MOVE

Some moves are not urgent, such as those that spread the voters over the zones.
The leader postpones such moves until all voters are working normally. It then
moves at most one vote every ten seconds.

In a cluster with only one voter, the vote normally stays where it is until you
move it, for example with hb voters promote. But if that voter is a temporary
machine, hb moves the vote automatically.

Before it changes the voters, the leader checks that it can reach a majority of
the new set of voters. If the leader itself has to give up its vote, another
voter becomes leader first.

To list the moves and their reasons, run hb events --kind vote-moved --since 0.
If temporary machines hold a majority of the votes, hb check warns. If one zone
holds a majority although the votes could be spread better, hb status says so.

hb voters is the same as hb voters list.

Examples:

    hb voters`,
		Action: call.PlainAction(0, runVoters),
		Subcommands: []*cli.Command{
			{Name: "list", Usage: "list the members and whether they vote, and why", Description: votersHelp + `

Examples:

    hb voters list --json`, Action: call.PlainAction(0, runVoters)},
			{Name: "set", Usage: "set the number of voters", ArgsUsage: "1|3|5|7", Flags: []cli.Flag{noWait}, Action: call.PlainAction(1, runVotersSet),
				Description: `Sets the number of voters, and waits until the cluster has that many. If the
cluster has too few members, hb uses the largest odd number that is possible.
For example, four members have three voters.

Examples:

    hb voters set 5 --no-wait`},
			{Name: "promote", Usage: "make a member a voter", ArgsUsage: "NODE", Flags: []cli.Flag{noWait}, Action: call.PlainAction(1, setVote("promoted")),
				Description: `Gives a vote to the member NODE (a name or an ID), and waits until NODE votes.
NODE must first have copied the log, and have been up for ten seconds. The
number of voters stays the same, so another voter loses its vote. hb picks a
voter that was not promoted. If NODE goes down later, another member votes in
its place until NODE is back.

Examples:

    hb voters promote web2`},
			{Name: "demote", Usage: "take a member's vote away", ArgsUsage: "NODE", Flags: []cli.Flag{
				&cli.BoolFlag{Name: "force", Usage: "demote it even if no other member can take its place"}, noWait,
			}, Action: call.PlainAction(1, setVote("demoted")),
				Description: `Gives the vote of NODE to another member in one step, and waits until this is
done. The leader will not make NODE a voter again. If NODE is the leader,
another member becomes leader first.

hb refuses if no other member can take the vote. With --force, NODE loses its
vote anyway. The number of voters must be odd, so normally a second voter loses
its vote, too. For example, if you demote a voter in a cluster of three members,
the cluster is left with a single voter.

Examples:

    hb voters demote --force --no-wait web3`},
			{Name: "auto", Usage: "let the leader decide whether a member votes", ArgsUsage: "NODE", Flags: []cli.Flag{noWait}, Action: call.PlainAction(1, setVote("auto")),
				Description: `Undoes the promotion or demotion of the member NODE. The leader then decides
again whether NODE votes.

Examples:

    hb voters auto web2`},
		},
	}
}

const votersHelp = `Lists the members, voters first:

    ROLE       leader, voter, learner (copies the log, to vote soon) or member
    MATCH      the last log entry that the member has on disk, as the leader knows
    APPLIED    the last log entry that the member says it has applied
    AGREED     up or down, as the majority sees it; SINCE says since when
    ZONE       its tag "zone"; the leader spreads the voters over the zones
    SETTING    promoted or demoted by an administrator, or auto: the leader decides
    WHY        why it has this role, or what the leader waits for

While the cluster has no leader, some columns show "-".`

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
		who := c.MemberArg()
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
		Shrink: []string{"ZONE", "WHY"},
		Drop:   []string{"SINCE", "ZONE", "APPLIED"},
		Paint:  "AGREED",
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
