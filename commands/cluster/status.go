package cluster

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/problems"
	"hb/core/problems/gather"
	"hb/core/tasks/confine"
	"hb/core/text/hostlist"
)

// StatusCommand returns the command hb status.
func StatusCommand() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "show the state of this node and its cluster on one page",
		Description: `Describes this node and its view of the cluster. It shows the leader, this
node's position in the log, and how many more voters the cluster can afford to
lose. HEALTH is one of these words:

    healthy     none of the following applies
    degraded    a member is missing or suspect, cannot start tasks or does not
                keep up; or a link is broken; or the queue of tasks is full
    isolated    no other member answers this node
    no-quorum   no majority of the voters confirms a leader

Below that, hb prints the problems of the cluster, of its jobs and of all its
machines, each with its code, its cause and what to do. hb-problems(7) lists all
problems. The exit code is 0 whenever the node answers.

The page also says degraded while a problem is critical, or while a member warns
of itself, for example of its disk. The formats for scripts do not, so let a
script run hb check, or read the key "problems".

If the page is too long for the terminal, hb leaves out details, then notes, and
then the ends of long explanations. It prints the state of the cluster below the
problems. hb status | less shows the whole page.

With --json, the key "pools" says how many workers and waiting tasks each pool
has. An autoscaler can use these numbers; see hb-workers(7).

Examples:

    hb status`,
		Action: call.PlainAction(0, runStatus),
	}
}

func runStatus(c *call.Call) error {
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	list, err := gather.List(ctx, cl, gather.Quick)
	if err != nil {
		return err
	}
	s := list.Status
	if s.Problems = list.Problems; c.Format == "table" {
		page := fitScreen(statusPage(s), c.Width(), c.Console().Height())
		return render.Pairs(c.Stdout, page, c.Width(), c.Color(), remedyLabel)
	}
	return c.Print(s, []any{s}, &render.Table{Rows: [][]string{{
		s.Name, s.ID, s.Health, s.Role, render.Text(s.Leader.Name), render.Text(s.Term), render.Text(s.Commit),
		render.Text(s.Applied), strconv.Itoa(len(s.Voters)), strconv.Itoa(s.Stress), strconv.FormatFloat(s.Uptime, 'f', 0, 64),
	}}})
}

// lossShown is how long hb status names results that were deleted early or lost.
const lossShown = 14 * 24 * time.Hour

// statusPage returns the rows of hb status.
func statusPage(s *api.Status) [][2]string {
	leader := "none known"
	if s.Leader.ID != nil {
		leader = fmt.Sprintf("%s (%s), term %s", render.Text(s.Leader.Name), *s.Leader.ID, render.Text(s.Term))
	}
	cluster := "none yet"
	if s.Cluster.ID != nil {
		cluster = fmt.Sprintf("%s (%s)", render.Text(s.Cluster.Name), *s.Cluster.ID)
		if epoch := render.Text(s.Cluster.Epoch); epoch != "" && epoch != "0" {
			cluster += ", epoch " + epoch
		}
	}
	page := [][2]string{
		{"node", fmt.Sprintf("%s (%s), hb %s", s.Name, s.ID, s.Version)},
		{"cluster", cluster},
		{"health", problems.Health(s, s.Problems)},
	}
	for _, p := range problems.Fold(s.Problems) {
		page = append(page, [2]string{string(p.Severity), p.What + problemLabel(p)})
		if p.Cause != "" {
			page = append(page, [2]string{causeLabel, problems.Sentences(p.Cause)})
		}
		for _, remedy := range p.Remedy {
			page = append(page, [2]string{remedyLabel, remedy})
		}
	}
	page = append(page, roleRows(s, leader)...)
	if s.Drained {
		page = append(page, [2]string{"drained", "no new tasks, also after a restart; hb resume ends that"})
	}
	page = append(page, [][2]string{
		{"stress", fmt.Sprintf("%d of 1000", s.Stress)},
		{"uptime", core.FormatDuration(time.Duration(s.Uptime * float64(time.Second)).Round(time.Second))},
	}...)
	if f := s.Files; f != nil && (f.Bytes > 0 || f.Arriving > 0) {
		page = append(page, [2]string{"files", fmt.Sprintf("%s stored for tasks, %s in progress", render.Size(f.Bytes), render.Plural(int(f.Arriving), "transfer"))})
	}
	for _, line := range [][2]string{{"kept", render.Kept(s.Kept)}, {"not kept", problems.Missing(s.Kept, time.Now().Add(-lossShown))}} {
		if line[1] != "" {
			page = append(page, line)
		}
	}
	page = append(page, render.StateMachines(s.StateMachines)...)
	if s.Unconfined != nil {
		page = append(page, [2]string{"no cgroups", *s.Unconfined}, [2]string{effectLabel, confine.Unconfined})
	}
	if len(s.Unlimited) > 0 {
		page = append(page, [2]string{"no limits", confine.NoLimits(s.Unlimited)})
	}
	if s.RunOnce != nil {
		page = append(page, [2]string{"run once", "no task is run again by itself, by run_once in the hb.toml of " + *s.RunOnce})
	}
	if f := s.Features; f.Here > f.Cluster && len(f.HeldBackBy) > 0 {
		page = append(page, [2]string{"features", fmt.Sprintf("level %d of %d, held back by %s", f.Cluster, f.Here, hostlist.Some(f.HeldBackBy))})
	}
	return page
}

// causeLabel begins the cause of a problem on the status page.
const causeLabel = "  why"

// remedyLabel begins each remedy on the status page.
const remedyLabel = "  to do"

// effectLabel begins the row that says what follows from the lack of cgroups.
const effectLabel = "  effect"

// roleRows returns the rows about the node's place in its cluster.
func roleRows(s *api.Status, leader string) [][2]string {
	if s.Role == api.RoleWorker {
		return [][2]string{{"role", render.Role(s.Role, s.Pool)}, {"leader", leader}, {"tasks", strconv.Itoa(s.Tasks.Assigned)}}
	}
	rows := [][2]string{{"members", fmt.Sprintf("%d alive of %d", s.MembersAlive, s.Members)}}
	if s.Workers > 0 {
		rows = append(rows, [2]string{"workers", fmt.Sprintf("%d alive of %d", s.WorkersAlive, s.Workers)})
	}
	for _, p := range s.Pools {
		if p.Waiting+p.Running > 0 {
			rows = append(rows, [2]string{"pool", poolLine(p)})
		}
	}
	return append(rows, [][2]string{
		{"role", s.Role},
		{"leader", leader},
		{"voters", votersLine(s)},
		{"log", fmt.Sprintf("applied %s, committed %s", render.Index(s.Applied), render.Index(s.Commit))},
		{"detector", s.Detector},
	}...)
}

// poolLine describes the work of a pool.
func poolLine(p api.Pool) string {
	line := fmt.Sprintf("%s: %s, %d running, %d waiting", p.Name, render.Plural(p.Workers, "worker"), p.Running, p.Waiting)
	if p.Waiting > 0 {
		line += " for up to " + core.FormatDuration(time.Duration(p.OldestWaiting)*time.Second)
	}
	return line
}

// problemLabel returns a problem's start and code, to be printed after its text.
func problemLabel(p api.Problem) string {
	if p.Since == nil {
		return " [" + p.Code + "]"
	}
	return " (since " + p.Since.Local().Format(time.DateTime) + ") [" + p.Code + "]"
}

func votersLine(s *api.Status) string {
	if len(s.Voters) == 0 {
		return "none known"
	}
	var who []string
	for _, v := range s.Voters {
		name := render.Text(v.Name)
		if name == "" {
			name = render.Text(v.ID)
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
