package web

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"hb/commands/tasks/taskopt"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/problems"
)

// runsShown is how many runs the page of a schedule has.
const runsShown = 100

// ScheduleView is a schedule on its own page.
type ScheduleView struct {
	*api.Schedule
	scheduleState
	Command string      `json:"command"`
	Options [][2]string `json:"options"` // of its task, as hb schedule show names them
	// Troubles are its problems in words.
	Troubles []string `json:"troubles"`
	// Runs, newest first, replaces the schedule's own list. It also has older and open runs.
	Runs   []api.ScheduleRun `json:"runs"`
	Advice []Advice          `json:"advice"`
	Stale  bool              `json:"stale"` // no majority has confirmed it
}

// schedule returns the schedule ?name=.
func (p *source) schedule(ctx context.Context, r *http.Request) (any, error) {
	var sc *api.Schedule
	ctx, stale, err := p.readOrStale(ctx, func(ctx context.Context) (err error) {
		sc, err = p.client.Schedule(ctx, r.FormValue("name"))
		return err
	})
	if err != nil {
		return nil, err
	}
	page, err := p.client.TaskPage(ctx, client.TaskQuery{Schedule: sc.Name, Newest: runsShown})
	if err != nil {
		return nil, err
	}
	duration := func(seconds float64) string {
		return core.FormatDuration(time.Duration(seconds * float64(time.Second)))
	}
	runs := mergeRuns(sc.Runs, page.Tasks)
	for i := range runs {
		if slices.Contains(sc.Delayed, runs[i].Task) {
			runs[i].Reason = "waits for its jitter or retry delay"
		} else if slices.Contains(sc.Silent, runs[i].Task) {
			runs[i].Reason = "its machine is silent"
		}
	}
	return ScheduleView{
		Schedule:      sc,
		scheduleState: stateOf(sc),
		Troubles:      troublesOf(sc),
		Command:       commandLine(sc.Spec.Name, sc.Spec.Argv, sc.Spec.Args),
		Options:       taskopt.ScheduleFacts(&sc.Spec, false, duration),
		Runs:          runs,
		Stale:         stale,
		Advice:        scheduleAdvice(sc),
	}, nil
}

// mergeRuns returns the runs that a schedule remembers, and those that only have a record, newest first.
func mergeRuns(remembered []api.ScheduleRun, records []api.TaskRow) []api.ScheduleRun {
	runs := append([]api.ScheduleRun{}, remembered...)
	for _, t := range records {
		if slices.ContainsFunc(remembered, func(r api.ScheduleRun) bool { return r.Task == t.ID }) {
			continue
		}
		run := api.ScheduleRun{Task: t.ID, Status: t.Status, At: t.Ended, Node: t.Node, Took: t.Took}
		if t.Exit != nil && (t.Progress == nil || t.Progress.Failed > 0) {
			run.Exit = *t.Exit
		}
		runs = append(runs, run)
	}
	slices.SortFunc(runs, func(a, b api.ScheduleRun) int { return strings.Compare(b.Task, a.Task) }) // an ID begins with its time
	return runs[:min(len(runs), runsShown)]
}

func scheduleAdvice(sc *api.Schedule) []Advice {
	advice := []Advice{{"hb tasks --schedule " + sc.Name, "lists its runs"}}
	if sc.Overlap != "skip" || !problems.HasOpenTask(sc) || len(sc.Delayed) > 0 {
		advice = append(advice, Advice{"hb schedule run " + sc.Name, "runs it now"})
	}
	if sc.Paused {
		return append(advice, Advice{"hb schedule resume " + sc.Name, "ends its pause"})
	}
	return append(advice, Advice{"hb schedule pause " + sc.Name, "stops it from running"})
}
