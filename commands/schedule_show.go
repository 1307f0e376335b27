package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

func runScheduleShow(c *call, ctx context.Context, cl *client.Client, name string) error {
	sc, err := cl.Schedule(ctx, name)
	if err != nil {
		return err
	}
	if c.Bool("toml") {
		return c.printExported([]api.Schedule{*sc})
	}
	if c.isJSON() {
		return render.JSON(c.stdout, sc)
	}
	facts := c.scheduleFacts(sc)
	if c.form == "plain" { // scripts of 0.1 count the columns: what it did not print comes behind them
		newer := []string{"within", "group", "by", "last end", "days", "need", "at most", "files", "input", "overdue after", "overdue"}
		// Scripts of 0.2 take the last column for the last end.
		facts = slices.DeleteFunc(facts, func(f [2]string) bool { return f[0] == "last success" })
		slices.SortStableFunc(facts, func(a, b [2]string) int { return cmp.Compare(slices.Index(newer, a[0]), slices.Index(newer, b[0])) })
		var row []string
		for _, f := range facts {
			row = append(row, f[1])
		}
		return (&render.Table{Rows: [][]string{row}}).Plain(c.stdout)
	}
	if err := render.Pairs(c.stdout, facts, c.width(), c.color()); err != nil {
		return err
	}
	return c.printRuns(sc.Runs)
}

// scheduleFacts lists the definition and the state of a schedule, for people.
func (c *call) scheduleFacts(sc *api.Schedule) [][2]string {
	facts := [][2]string{{"schedule", sc.Name}, {"when", whenOf(sc)}}
	add := func(name, value string) {
		if value != "" {
			facts = append(facts, [2]string{name, value})
		}
	}
	if sc.Paused {
		add("paused", "yes")
	}
	for i := range sc.Next {
		add("next", c.when(&sc.Next[i]))
	}
	add("overlap", sc.Overlap)
	if sc.Event == nil {
		add("catch up", sc.CatchUp)
	}
	if sc.Within != nil {
		add("within", c.length(*sc.Within))
	}
	add("group", orEmpty(sc.Group))
	add("set", c.when(sc.Set))
	add("by", orEmpty(sc.By))
	add("fired", strconv.FormatUint(sc.Fired, 10))
	add("skipped", strconv.FormatUint(sc.Skipped, 10))
	add("last", c.when(sc.Last))
	add("last task", orEmpty(sc.Task))
	if end := sc.Ended; end != nil {
		add("last end", fmt.Sprintf("%s at %s", endOf(sc), c.when(end.At)))
	}
	add("last success", c.when(sc.Succeeded))
	if sc.OverdueAfter != nil {
		add("overdue after", c.length(*sc.OverdueAfter))
	}
	if sc.Overdue {
		add("overdue", "yes")
	}
	if !sc.Cronie {
		add("days", "read as before hb 0.2, not as cron does; to add it again has them read anew")
	}
	return append(facts, c.factsOf(&sc.Spec)...)
}

// printRuns prints the last runs of a schedule, newest first.
func (c *call) printRuns(runs []api.ScheduleRun) error {
	if len(runs) == 0 {
		return nil
	}
	t := &render.Table{Header: []string{"TASK", "ENDED", "STATUS", "EXIT", "NODE", "TOOK"}, Shrink: []int{4}, Paint: 3}
	for _, r := range slices.Backward(runs) {
		exit, took := "", time.Duration(r.Took*float64(time.Second))
		if r.Exit != 0 || r.Status == api.Succeeded {
			exit = strconv.Itoa(r.Exit)
		}
		if took = took.Round(time.Millisecond); took >= time.Minute {
			took = took.Round(time.Second)
		}
		t.Rows = append(t.Rows, []string{r.Task, c.when(r.At), r.Status, exit, render.Text(r.Node), core.FormatDuration(took)})
	}
	if _, err := fmt.Fprintln(c.stdout); err != nil {
		return err
	}
	return c.print(nil, nil, t)
}

// stateOf returns how a schedule's last task has ended, and whether the schedule is overdue.
func stateOf(sc *api.Schedule) string {
	if sc.Overdue {
		return strings.TrimPrefix(endOf(sc)+", overdue", ", ")
	}
	return endOf(sc)
}
