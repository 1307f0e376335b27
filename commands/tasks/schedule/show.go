package schedule

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/render"
	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// Show prints one schedule and its last runs; with toml, as a file for Apply.
func (c *Command) Show(name string, toml bool) error {
	sc, err := ask(c, func(ctx context.Context) (*api.Schedule, error) { return c.Client.Schedule(ctx, name) })
	if err != nil {
		return err
	}
	if toml {
		return c.exportOne(sc)
	}
	if c.IsJSON() {
		return render.JSON(c.Stdout, sc)
	}
	facts := c.scheduleFacts(sc)
	if c.Form == "plain" { // scripts of 0.1 count the columns: what it did not print comes behind them
		newer := []string{"within", "group", "by", "last end", "days", "need", "at most", "files", "input", "overdue after", "overdue", "jitter"}
		// Scripts of 0.2 take the last column for the last end.
		facts = slices.DeleteFunc(facts, func(f [2]string) bool { return f[0] == "last success" })
		slices.SortStableFunc(facts, func(a, b [2]string) int { return cmp.Compare(slices.Index(newer, a[0]), slices.Index(newer, b[0])) })
		var row []string
		for _, f := range facts {
			row = append(row, f[1])
		}
		return (&render.Table{Rows: [][]string{row}}).Plain(c.Stdout)
	}
	if err := render.Pairs(c.Stdout, facts, c.Width(), c.Color(), "command"); err != nil {
		return err
	}
	return c.printRuns(sc.Runs)
}

// scheduleFacts lists the definition and the state of a schedule, for people.
func (c *Command) scheduleFacts(sc *api.Schedule) [][2]string {
	facts := [][2]string{{"schedule", sc.Name}, {"when", whenOf(sc)}}
	add := func(name, value string) {
		if value != "" {
			facts = append(facts, [2]string{name, value})
		}
	}
	if sc.Paused {
		add("paused", "yes")
	}
	if sc.ResumedBy != "" && c.Form != "plain" {
		add("resumed by", sc.ResumedBy+", so its runs fire no schedule with --user until an administrator resumes or replaces it")
	}
	if c.Form != "plain" {
		for _, p := range sc.Problems {
			add("problem", ProblemText(p))
		}
		add("delayed runs", listRuns(sc.Delayed))
		add("no machine", listRuns(sc.Stranded))
		add("machine silent", listRuns(sc.Silent))
	}
	for i := range sc.Next {
		add("next", c.Time(&sc.Next[i]))
	}
	add("overlap", sc.Overlap)
	if c.Form != "plain" {
		add("outage", outageText(sc))
	}
	if sc.Event == nil {
		add("catch up", sc.CatchUp)
	}
	if sc.Within != nil {
		add("within", c.length(*sc.Within))
	}
	if sc.Jitter > 0 {
		add("jitter", c.length(sc.Jitter))
	}
	add("group", render.Text(sc.Group))
	if sc.Origin != "" {
		add("origin", sc.Origin)
	}
	add("set", c.Time(sc.Set))
	add("by", render.Text(sc.By))
	add("fired", strconv.FormatUint(sc.Fired, 10))
	add("skipped", strconv.FormatUint(sc.Skipped, 10))
	if sc.LastSkipped != nil && c.Form != "plain" {
		add("last skip", c.Time(sc.LastSkipped)+": "+sc.SkipReason)
	}
	add("last", c.Time(sc.Last))
	add("last task", render.Text(sc.Task))
	if end := sc.Ended; end != nil {
		if c.Form != "plain" {
			add("reason", end.Reason)
		}
		add("last end", fmt.Sprintf("%s at %s", endOf(sc), c.Time(end.At)))
	}
	add("last success", c.Time(sc.Succeeded))
	if sc.OverdueAfter != nil {
		add("overdue after", c.length(*sc.OverdueAfter))
	}
	if sc.Overdue {
		add("overdue", "yes")
	}
	if !sc.Cronie {
		add("days", "read as before hb 0.2, not as cron does; to add it again has them read anew")
	}
	s := &sc.Spec
	add("name", s.Name)
	if c.Form == "plain" {
		add("command", render.Command(s.Name, s.Argv, s.Args))
	} else {
		add("command", shellwords.Join(render.CommandWords(s.Name, s.Argv, s.Args)...))
	}
	facts = append(facts, taskopt.ScheduleFacts(s, c.Form == "plain", c.length)...)
	add("files", render.BlobSize(s.Files))
	add("input", render.BlobSize(s.Input))
	return facts
}

// printRuns prints the last runs of a schedule, newest first.
func (c *Command) printRuns(runs []api.ScheduleRun) error {
	if len(runs) == 0 {
		return nil
	}
	t := &render.Table{Header: []string{"TASK", "ENDED", "STATUS", "EXIT", "NODE", "TOOK"}, Drop: []string{"TOOK", "EXIT", "ENDED"}, Paint: "STATUS"}
	for _, r := range slices.Backward(runs) {
		exit := ""
		if r.Exit != 0 && r.Reason == "" || r.Status == api.Succeeded {
			exit = strconv.Itoa(r.Exit)
		}
		t.Rows = append(t.Rows, []string{r.Task, c.Time(r.At), r.Status, exit, render.Text(r.Node), render.RunTime(r.Took)})
	}
	if _, err := fmt.Fprintln(c.Stdout); err != nil {
		return err
	}
	return c.Print(nil, nil, t)
}

// stateOf returns how a schedule's last task has ended, and what else is wrong with the schedule.
func stateOf(sc *api.Schedule) string {
	state := endOf(sc)
	looksWell := sc.Ended == nil || sc.Ended.Status == api.Succeeded || sc.Ended.Status == api.Cancelled
	if len(sc.Silent) > 0 {
		state += ", machine silent"
	} else if sc.Failing && looksWell {
		state += ", failing"
	}
	if sc.Overdue {
		state += ", overdue"
	}
	return strings.TrimPrefix(state, ", ")
}

// ProblemText describes a failure of a schedule, or returns "" for another problem.
func ProblemText(p api.ScheduleProblem) string {
	var text string
	switch p.Kind {
	case api.ProblemFailed:
		text = "the command has failed"
	case api.ProblemAway:
		text = "no result"
	default:
		return ""
	}
	if len(p.Nodes) > 0 {
		text += " on " + hostlist.Some(p.Nodes)
	}
	if p.Task != "" {
		text += " in task " + p.Task
	}
	if p.Reason != "" {
		text += " (" + p.Reason + ")"
	}
	return text
}

// outageText says whether the runs of a schedule outlast an outage, or returns "" if the node does not say.
func outageText(sc *api.Schedule) string {
	switch {
	case sc.OutlastsOutage == nil:
		return ""
	case *sc.OutlastsOutage:
		return "a run outlasts an outage of up to an hour"
	}
	return "a run does not outlast an outage of its machine"
}

// length shows a duration: to people as they write it, to programs as every version did.
func (c *Command) length(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	if c.Form == "plain" {
		return d.String()
	}
	return core.FormatDuration(d)
}
