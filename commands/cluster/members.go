package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/console/live"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/problems"
	"hb/core/problems/gather"
	"hb/core/text/hostlist"
)

// MembersCommand returns the command hb members.
func MembersCommand() *cli.Command {
	return &cli.Command{
		Name:      "members",
		Usage:     "list the members of the cluster",
		ArgsUsage: "[NAME...]",
		Description: `Lists the members as this node sees them. To list only some, give their names,
their IDs or a quoted pattern like 'web*'. If there are more than 50 members, hb
shortens the list on a terminal. It shows the voters, and any member that is
drained, overloaded or in trouble. To see the others, give --all, --status or a
NAME, or read the list through a pipe (hb members | less).

    STATUS    alive; suspect (it did not answer, but may still do so); dead; left
              (on purpose); or unreachable (this node cannot tell, because it
              is cut off or has no word of the member)
    ROLE      leader, voter, learner (will vote soon) or member (hb help voters)
    STRESS    its load, from 0 (idle) to 1000 (saturated); none if it is gone
    RTT       how long the latest packet took from this node to the member and
              back; none while the member does not answer directly
    TASKS     running tasks/slots; "drained" if it gets no new tasks
    APPLIED   the last entry of the replicated log that it has applied
    HAS       what tasks can reserve there (hb run --need), as used/total
    CONTACT   how long ago the last UDP packet came directly from it; longer
              times are normal in a large cluster; not in -o plain

Members that left more than an hour ago appear only if you name them or give
--status left. A shortened list has none that have left. --status drained selects
the members that are drained, whether they are alive or not.

Below the table, hb prints on stderr the problems of the cluster and its
members. If you list only some members, the problems of the others are left out.
For the problems of jobs, see hb status.

The output of --json has two keys that the table lacks. "blame" says who
suspects a member, and why. "isolated" is true if this node hears no other
member.

A machine is pending if it has run hb join, but its node has not contacted the
cluster yet. Its name is reserved, and it becomes a member as soon as its node
makes contact. To keep a pending machine out, remove it with hb forget. hb
prints the names of pending machines below the table, and lists them with
--status pending. In JSON they are under the key "pending".

The table lists workers after the members, with the role "worker" and their
POOL. The formats for scripts keep workers apart from members, because a worker
chooses its own name and tags, and could pose as a member. With --json, workers
are under the key "workers". The formats -o plain and -o jsonl list workers only
if you give --workers.

--agreed shows the state that the majority has agreed on: up, down or left. hb
asks the voters to confirm that the list is current, and exits 106 if no
majority answers. With --stale, hb skips that check and prints this node's copy
of the list. A note on stderr says how old the copy may be.

hb members exits 1 if no member matches. If you give a NAME that no member has
ever had, it exits 66.

The fields of -o plain are NAME, ID, ADDRESS, STATUS, ROLE, STRESS, RTT, TASKS,
APPLIED, VERSION and TAGS. HAS and POOL follow if any listed machine has them.
If any is drained, a last field says "drained" for those that are.

SELECTING MACHINES

The arguments of hb members and hb probe, and --on of hb exec, hb run, hb submit
and hb copy, take these forms. hb exec --dry-run shows what --on selects.

    web1,db,@leader   names, IDs, and the member that leads now
    'web[1-3,7]'      a range of numbers; 'web[12]' is web12
    'web*'            a pattern with *, ? or [a-c]
    'web*,!web2'      the same without web2
    '!web2'           all but web2
    "$(cat hosts)"    the lines of a file, in which # begins a comment

Each part must match a machine. An address or a full host name matches none, but
the hint names the machine that has it. With --on, a pattern matches only
members, or the workers of --pool. --where narrows a selection by tags. For the
machines without a tag, write --where 'TAG=""'; hb refuses TAG= alone.

A ! covers only one part, so write '!db1,!db2' to leave out both. hb refuses
'!db1,db2'. The value of --where is neither a list nor a pattern, so hb also
refuses role!=db,web if a machine has one of these roles. It warns of an
exclusion that leaves nobody out, or looks misspelt, and then goes on.

With --parallel or --drain, machines take their turns in the order of --on.
Those of a pattern go by name, but 'db*,db1' takes db1 last.
--drain still takes the leader last, and
postpones a machine that the majority or a service needs.

In such a run, a dead machine that --on names singly counts as one failure
towards --max-failures, unless you give --skip-down. If the machine is down at
the start, its failure affects only the machines after it in --on, whichever
machine leads. If the machine goes down during --drain, hb waits for its return
before counting the failure. Ranges and patterns pass over the machines that are
down at the start.

hb members and hb probe first try a whole argument as a pattern of the shell, in
which web[12] means web1 and web2. They warn if --on would select others.

Examples:

    hb members --status alive --tag disk=big`,
		Flags: call.GroupFlags([][2]string{
			{"Which members", "status where tag workers all"},
			{"What the majority agrees on", "agreed stale"},
			{"Watching", "watch count for no-reconnect"},
		}, append([]cli.Flag{
			&cli.StringSliceFlag{Name: "status", Usage: "only members of this `STATUS`; may be repeated, or a list"},
			&cli.StringSliceFlag{Name: "tag", KeepSpace: true, Usage: "only members with this tag `K=V`; may be repeated"},
			&cli.StringSliceFlag{Name: "where", Usage: "only members with the tag `TAG=VALUE`, or without it (TAG!=VALUE), as in hb exec; if repeated, all must be true"},
			&cli.BoolFlag{Name: "workers", Usage: "only workers"},
			&cli.BoolFlag{Name: "all", Usage: "on a terminal: list all members, however many there are"},
			&cli.BoolFlag{Name: "agreed", Usage: "show what the majority agrees on instead of what this node observes"},
			&cli.BoolFlag{Name: "stale", Usage: "with --agreed: do not ask a quorum"},
			&cli.BoolFlag{Name: "watch", Usage: "keep the list up to date on the terminal, until you press q; elsewhere, print it at each change"},
		}, call.StreamFlags()...)),
		Action: call.PlainAction(-1, runMembers),
	}
}

// MemberStatuses lists the values of hb members --status.
func MemberStatuses() []string {
	return []string{"alive", "suspect", "dead", "left", "unreachable", "pending", "drained"}
}

func runMembers(c *call.Call) error {
	statuses := MemberStatuses()
	if c.Bool("agreed") {
		statuses = []string{"up", "down", "left", "pending", "drained"}
	}
	if c.Bool("stale") && !c.Bool("agreed") {
		return call.Usagef("--stale is for --agreed: the list is this node's own belief")
	}
	if err := call.CheckChoice(c, "status", statuses...); err != nil {
		return err
	}
	if err := checkConditions(c); err != nil {
		return err
	}
	if c.Bool("watch") && selectsSome(c) {
		// A watch waits for a node that does not answer, so only a mistake in the selection ends it.
		err := c.WithNode(func(_ context.Context, cl *client.Client) error { return checkSelection(c, cl) })
		if errors.Is(err, core.CodeError(core.CodeUsage)) {
			return err
		}
	}
	if c.Bool("watch") && live.InPlace(c.Console()) {
		c.Stderr = io.Discard // it would be drawn over
		return c.Live(&membersView{c: c}, call.WatchInterval)
	}
	if c.Bool("watch") {
		return c.Watch(func(ctx context.Context, cl *client.Client) (string, func() error, error) {
			list, err := readMembers(ctx, c, cl)
			if err != nil {
				return "", nil, err
			}
			if err := filterMembers(c, list); err != nil {
				return "", nil, err
			}
			notes := memberNotes(ctx, c, cl, list)
			return membersState(list), func() error { return printMembers(c, list, notes) }, nil
		})
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	list, err := readMembers(ctx, c, cl)
	if err != nil {
		return err
	}
	if err := checkSelection(c, cl); err != nil {
		return err
	}
	if err := filterMembers(c, list); err != nil {
		return err
	}
	dropLeft(c, list, time.Now())
	if err := printMembers(c, list, memberNotes(ctx, c, cl, list)); err != nil {
		return err
	}
	if len(list.Members) == 0 {
		return call.Exit(1)
	}
	return nil
}

// readMembers fetches the members that the flags select.
func readMembers(ctx context.Context, c *call.Call, cl *client.Client) (*api.Members, error) {
	switch {
	case c.Bool("agreed") && !c.Bool("stale"):
		return cl.Agreed(ctx)
	case c.Bool("stale"):
		leader, err := cl.Leader(ctx, true)
		if err != nil {
			return nil, err
		}
		age := "the node has not heard of a leader yet"
		if leader.Age != nil {
			age = fmt.Sprintf("the node last heard of a leader %s ago", core.FormatDuration(time.Duration(*leader.Age*float64(time.Second)).Round(time.Millisecond)))
		}
		fmt.Fprintln(c.Stderr, "hb: no quorum has confirmed this list: "+age)
	}
	return cl.Members(ctx)
}

// hidesWorkers reports whether a script could take the rows of workers for those of members.
func hidesWorkers(c *call.Call) bool {
	return !c.Bool("workers") && c.Format != "table" && c.Format != "json"
}

// wantsPending reports whether the user has asked for the pending machines as rows.
func wantsPending(c *call.Call) bool { return slices.Contains(c.List("status"), "pending") }

// shownStatus returns the STATUS of a member. With --agreed it is empty if the log lacks the member.
func shownStatus(c *call.Call, m api.Member) string {
	if c.Bool("agreed") && m.Status != "pending" {
		return render.Text(m.Agreed)
	}
	return m.Status
}

// membersState returns the fields that --watch compares. It omits figures that change all the time.
func membersState(list *api.Members) string {
	still := slices.Clone(list.Members)
	for i := range still {
		still[i].RTT, still[i].Stress, still[i].Applied, still[i].LastContact = nil, nil, nil, nil
	}
	b, err := json.Marshal(still)
	if err != nil {
		panic(err) // strings and numbers
	}
	return string(b)
}

// workText formats the number of tasks on a member and, in a table, whether it accepts more.
func workText(c *call.Call, m api.Member) string {
	if isDrained(m) && c.Format == "table" {
		return render.Slots(m.Tasks) + " drained"
	}
	return render.Slots(m.Tasks)
}

// leftShown is for how long a member that has left is in the table, unless --status or its
// name asks for it.
const leftShown = time.Hour

// dropLeft removes from a table the members that left long ago, and says so. On a crowded terminal, it
// removes all that have left.
func dropLeft(c *call.Call, list *api.Members, now time.Time) {
	if c.Format != "table" || c.IsSet("status") || len(c.Words) > 0 {
		return
	}
	before := len(list.Members)
	crowded := c.Console().Crowded(before) && !c.Bool("all")
	list.Members = slices.DeleteFunc(list.Members, func(m api.Member) bool {
		longAgo := m.Since != nil && now.Sub(*m.Since) > leftShown
		return m.Status == "left" && (longAgo || crowded)
	})
	if n := before - len(list.Members); n > 0 && !c.Quiet {
		fmt.Fprintf(c.Stderr, "%d that left earlier: hb members --status left\n", n)
	}
}

// membersTable returns the table of hb members.
func membersTable(c *call.Call, list *api.Members) *render.Table {
	t := &render.Table{
		Header: []string{"NAME", "ID", "ADDRESS", "STATUS", "ROLE", "STRESS", "RTT", "TASKS", "APPLIED", "VERSION", "TAGS"},
		Shrink: []string{"VERSION", "TAGS"},
		Drop:   []string{"VERSION", "APPLIED", "ID", "RTT", "STRESS", "TAGS", "TASKS", "ADDRESS", "ROLE"},
		Paint:  "STATUS",
	}
	equipped := slices.ContainsFunc(list.Members, func(m api.Member) bool { return render.Resources(m.Has) != "" })
	if equipped { // otherwise no resource is worth a column
		t.Header, t.Shrink, t.Drop = append(t.Header, "HAS"), append(t.Shrink, "HAS"), append(t.Drop, "HAS")
	}
	for _, m := range list.Members {
		row := []string{
			m.Name, m.ID, render.Text(m.Address), shownStatus(c, m), m.Role, render.Number(m.Stress), render.RTT(m.RTT),
			workText(c, m), render.Text(m.Applied), render.Text(m.Version), render.Tags(m.Tags),
		}
		if equipped {
			row = append(row, render.Resources(m.Has))
		}
		t.Rows = append(t.Rows, row)
	}
	if c.Format != "plain" { // scripts count its columns
		addContacts(t, list.Members, time.Now())
	}
	if slices.ContainsFunc(list.Members, func(m api.Member) bool { return m.Pool != "" }) {
		t.Header = append(t.Header, "POOL")
		for i, m := range list.Members {
			t.Rows[i] = append(t.Rows[i], m.Pool)
		}
	}
	if c.Format == "plain" && slices.ContainsFunc(list.Members, isDrained) { // scripts parse TASKS, so it comes last
		for i, m := range list.Members {
			word := ""
			if isDrained(m) {
				word = "drained"
			}
			t.Rows[i] = append(t.Rows[i], word)
		}
	}
	return t
}

// addContacts inserts the column CONTACT before TAGS.
func addContacts(t *render.Table, members []api.Member, now time.Time) {
	at := slices.Index(t.Header, "TAGS")
	t.Header, t.Drop = slices.Insert(t.Header, at, "CONTACT"), slices.Insert(t.Drop, slices.Index(t.Drop, "RTT"), "CONTACT")
	for i, m := range members {
		t.Rows[i] = slices.Insert(t.Rows[i], at, contactAge(m.LastContact, now))
	}
}

// contactAge shows how long ago a member was heard; empty if never.
func contactAge(at *time.Time, now time.Time) string {
	if at == nil {
		return ""
	}
	age := max(now.Sub(*at), 0)
	if age < 10*time.Second {
		return fmt.Sprintf("%.1fs", age.Seconds())
	}
	return core.FormatDuration(age.Round(time.Second))
}

func printMembers(c *call.Call, list *api.Members, notes []string) error {
	shown, rest := summarize(c, list)
	t := membersTable(c, shown)
	var records []any
	for _, m := range list.Members {
		records = append(records, render.Record("hb.member/1", m))
	}
	doc, isWorker := *list, func(m api.Member) bool { return m.Pool != "" && !m.Self }
	doc.Members = slices.DeleteFunc(slices.Clone(list.Members), isWorker)
	doc.Workers = slices.DeleteFunc(slices.Clone(list.Members), func(m api.Member) bool { return !isWorker(m) })
	if err := c.Print(&doc, records, t); err != nil || c.Format != "table" || c.Quiet {
		return err
	}
	if rest != "" {
		fmt.Fprintln(c.Stderr, rest)
	}
	for _, line := range notes {
		fmt.Fprintln(c.Stderr, "hb: "+line)
	}
	if len(list.Pending) > 0 {
		var names []string
		for _, m := range list.Pending {
			names = append(names, m.Name)
		}
		fmt.Fprintf(c.Stderr, "hb: let in, but not started: %s (hb members --status pending)\n", render.Safe(hostlist.Some(names)))
	}
	if len(notes) > 0 {
		c.Console().Tipf("hint: hb status says what to do")
	}
	return nil
}

// memberNotes returns the problems to print below a table of members.
func memberNotes(ctx context.Context, c *call.Call, cl *client.Client, list *api.Members) (lines []string) {
	if c.Format != "table" || c.Quiet {
		return nil
	}
	found, err := gather.List(ctx, cl, gather.Quick)
	if err != nil {
		return []string{"the node did not list its problems: " + err.Error()}
	}
	selected := selectsSome(c)
	for _, p := range problems.Fold(slices.DeleteFunc(found.Problems, func(p api.Problem) bool {
		listed := slices.ContainsFunc(list.Members, func(m api.Member) bool { return m.Name == p.Subject })
		ofJobs := problems.KindOf(p.Code).Scope == problems.Job && !listed && p.Severity != api.Critical
		return ofJobs || selected && !listed && p.Severity != api.Critical || problems.KindOf(p.Code).Scope == problems.Advice && p.Code != "member-suspect"
	})) {
		note := render.Safe(p.What + problemLabel(p))
		for _, fact := range core.Clauses(p.Cause) {
			note += "\n    " + render.Safe(fact)
		}
		lines = append(lines, note)
	}
	return lines
}
