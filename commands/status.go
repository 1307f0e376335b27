package commands

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/check"
	"hb/commands/doctor/judge"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/tasks/runnerd"
	"hb/core/text/hostlist"
)

func statusCommand() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "show the state of this node and its cluster on one page",
		Description: `Describes this node and what it knows of its cluster: the leader, how much of
the replicated log it has applied, and how many voters the cluster can still
lose. HEALTH is healthy, degraded (a member is missing, suspect, unfit or impaired, a
link is broken, or the queue is full), isolated (this node hears no other
member) or no-quorum. Broken links and impaired members are named;
hb-guarantees(7) says what still works with them. If one zone holds a majority
of the votes although members in other zones could vote, hb status says so.

Examples:

    hb status`,
		Action: plainWords(0, runStatus),
	}
}

func runStatus(c *call) error {
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	s, err := cl.Status(ctx)
	if err != nil {
		return err
	}
	if c.form == "table" {
		var members []api.Member
		if s.Health == "degraded" || s.Survives < (len(s.Voters)-1)/2 { // the reason is somewhere among them
			if all, err := cl.Members(ctx); err == nil {
				members = all.Members
			}
		}
		return render.Pairs(c.stdout, statusPage(s, members), c.width(), c.color())
	}
	return c.print(s, []any{s}, &render.Table{Rows: [][]string{{
		s.Name, s.ID, s.Health, s.Role, orEmpty(s.Leader.Name), orEmpty(s.Term), orEmpty(s.Commit),
		orEmpty(s.Applied), strconv.Itoa(len(s.Voters)), strconv.Itoa(s.Stress), strconv.FormatFloat(s.Uptime, 'f', 0, 64),
	}}})
}

// lossShown is how long hb status names results that were deleted early or lost.
const lossShown = 14 * 24 * time.Hour

// statusPage is what is told of a node, and of the members where they are known.
func statusPage(s *api.Status, members []api.Member) [][2]string {
	leader := "none known"
	if s.Leader.ID != nil {
		leader = fmt.Sprintf("%s (%s), term %s", orEmpty(s.Leader.Name), *s.Leader.ID, orEmpty(s.Term))
	}
	cluster := "none yet"
	if s.Cluster.ID != nil {
		cluster = fmt.Sprintf("%s (%s)", orEmpty(s.Cluster.Name), *s.Cluster.ID)
		if epoch := orEmpty(s.Cluster.Epoch); epoch != "" && epoch != "0" {
			cluster += ", epoch " + epoch
		}
	}
	page := [][2]string{
		{"node", fmt.Sprintf("%s (%s), hb %s", s.Name, s.ID, s.Version)},
		{"cluster", cluster},
		{"health", s.Health},
	}
	if why := judge.Troubles(members); why != "" {
		label := "why"
		if s.Health == "healthy" { // for tasks it matters all the same
			label = "but"
		}
		page = append(page, [2]string{label, why})
	}
	if s.Damage != "" {
		page = append(page, [2]string{"damage", s.Damage})
	}
	if s.Unfit != "" {
		page = append(page, [2]string{"unfit", s.Unfit})
	}
	for _, l := range s.Links {
		page = append(page, [2]string{"link", l.Text})
	}
	if s.QueueFull != "" {
		page = append(page, [2]string{"queue", s.QueueFull})
	}
	for _, m := range s.Impaired {
		page = append(page, [2]string{"impaired", m.Name + " " + m.Reason})
	}
	if s.EphemeralMajority != "" {
		page = append(page, [2]string{"majority", s.EphemeralMajority})
	}
	if s.Fallbacks != "" {
		page = append(page, [2]string{"fallback", s.Fallbacks})
	}
	if z := s.ZoneMajority; z != nil {
		page = append(page, [2]string{"zone", fmt.Sprintf("%d of %d voters are in zone %s, so the cluster stops if that zone fails; members in other zones could vote (hb help voters)", z.Votes, len(s.Voters), z.Zone)})
	}
	if s.RoundTrip*1000 > check.RoundTripWarn {
		page = append(page, [2]string{"round trip", check.RoundTripText(s)})
	}
	switch {
	case s.Cluster.ID == nil:
		page = append(page, [2]string{"to do", "if it stays so: name a member that answers, under cluster.seeds in hb.toml; hb doctor says more"})
	case s.Health == "isolated":
		page = append(page, [2]string{"to do", "the other members may be fine, so run hb status on one of them before you recover anything; hb doctor says why this node hears nobody"})
	case s.Health == "no-quorum" && s.Plight == nil: // it has just started, or nobody answers as it should
		page = append(page, [2]string{"to do", "wait for an election; if it stays so: hb doctor says more"})
	}
	if s.Paused {
		page = append(page, [2]string{"paused", render.Paused(s)})
	}
	if s.Plight != nil {
		page = append(page, [2]string{"no leader", *s.Plight}, [2]string{"to do", orEmpty(s.ToDo)})
	}
	page = append(page, [][2]string{
		{"members", fmt.Sprintf("%d alive of %d", s.MembersAlive, s.Members)},
		{"role", s.Role},
		{"leader", leader},
		{"voters", votersLine(s)},
		{"log", fmt.Sprintf("applied %s, committed %s", render.Index(s.Applied), render.Index(s.Commit))},
		{"detector", s.Detector},
		{"stress", fmt.Sprintf("%d of 1000", s.Stress)},
		{"uptime", core.FormatDuration(time.Duration(s.Uptime * float64(time.Second)).Round(time.Second))},
	}...)
	if f := s.Files; f != nil && (f.Bytes > 0 || f.Arriving > 0) {
		page = append(page, [2]string{"files", fmt.Sprintf("%s stored for tasks, %s in progress", render.Size(f.Bytes), render.Plural(int(f.Arriving), "transfer"))})
	}
	for _, line := range [][2]string{{"kept", render.Kept(s.Kept)}, {"not kept", render.Missing(s.Kept, time.Now().Add(-lossShown))}} {
		if line[1] != "" {
			page = append(page, line)
		}
	}
	page = append(page, render.StateMachines(s.StateMachines)...)
	if s.Unconfined != nil {
		page = append(page, [2]string{"no cgroups", *s.Unconfined}, [2]string{"so", runnerd.Unconfined})
	}
	if len(s.Unlimited) > 0 {
		page = append(page, [2]string{"no limits", runnerd.NoLimits(s.Unlimited)})
	}
	if s.RunOnce != nil {
		page = append(page, [2]string{"run once", "no task is run again by itself, by run_once in the hb.toml of " + *s.RunOnce})
	}
	for _, u := range s.Unable {
		page = append(page, [2]string{"not run", u.Text()})
	}
	if f := s.Features; f.Here > f.Cluster && len(f.HeldBackBy) > 0 {
		page = append(page, [2]string{"features", fmt.Sprintf("level %d of %d, held back by %s", f.Cluster, f.Here, hostlist.Some(f.HeldBackBy))})
	}
	return page
}

func votersLine(s *api.Status) string {
	if len(s.Voters) == 0 {
		return "none known"
	}
	var who []string
	for _, v := range s.Voters {
		name := orEmpty(v.Name)
		if name == "" {
			name = orEmpty(v.ID)
		}
		who = append(who, name)
	}
	if s.Plight != nil || s.Health == "no-quorum" || s.Health == "isolated" {
		return strings.Join(who, ", ") // what they could survive does not matter now
	}
	loss := "survives the loss of " + render.Plural(s.Survives, "voter")
	if s.Survives == 0 {
		loss = "cannot survive the loss of a voter"
	}
	return fmt.Sprintf("%s: %s", strings.Join(who, ", "), loss)
}
