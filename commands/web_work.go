package commands

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"hb/commands/doctor/judge"
	"hb/core/api"
	"hb/core/client"
)

// This file is what the page of hb web asks for about tasks and schedules.

// webTask is a task in a list.
type webTask struct {
	ID        string     `json:"id"`
	Command   string     `json:"command"`
	Status    string     `json:"status"`
	Node      *string    `json:"node"`
	Submitted *time.Time `json:"submitted"`
	Ended     *time.Time `json:"ended"`
	Exit      *int       `json:"exit"`
}

// tasks gives the newest ?limit= tasks, of all or of a ?status= or ?node=.
func (p *pageSource) tasks(ctx context.Context, r *http.Request) (any, error) {
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	page, err := p.client.TaskPage(ctx, client.TaskQuery{Newest: min(max(limit, 1), 2000), Status: r.Form["status"], Node: r.FormValue("node")})
	if err != nil {
		return nil, err
	}
	list := []webTask{}
	for _, t := range slices.Backward(page.Tasks) {
		list = append(list, webTask{t.ID, commandOf(t.Name, t.Argv, t.Args), t.Status, t.Node, t.Submitted, t.Ended, t.Exit})
	}
	return list, nil
}

// elementsShown is how many elements of a task the page gets.
const elementsShown = 500

// task gives the task ?id= whole, but for elements that nobody would read through: those
// that are not well, or go on, come first.
func (p *pageSource) task(ctx context.Context, r *http.Request) (any, error) {
	t, err := p.client.Task(ctx, r.FormValue("id"))
	if err != nil {
		return nil, err
	}
	out := struct {
		*api.Task
		Command string         `json:"command"`
		Counts  map[string]int `json:"counts"` // of elements, by status
	}{t, commandOf(t.Name, t.Argv, t.Args), map[string]int{}}
	for _, e := range t.Elements {
		out.Counts[e.Status]++
	}
	if len(t.Elements) > elementsShown {
		dull := func(e api.Element) int { return count(e.Status == api.Succeeded || e.Status == api.Queued) }
		slices.SortStableFunc(t.Elements, func(a, b api.Element) int { return cmp.Compare(dull(a), dull(b)) })
		t.Elements = t.Elements[:elementsShown]
	}
	return out, nil
}

// webWork is the schedules, and what is wrong with the cluster's work.
type webWork struct {
	Schedules []webSchedule   `json:"schedules"`
	Wrong     []judge.Finding `json:"wrong"`
}

// webSchedule is a schedule in a list.
type webSchedule struct {
	Name    string           `json:"name"`
	When    string           `json:"when"`
	Command string           `json:"command"`
	Paused  bool             `json:"paused"`
	Next    *time.Time       `json:"next"`
	Task    *string          `json:"task"`
	Last    *time.Time       `json:"last"`
	Ended   *api.ScheduleEnd `json:"ended"`
}

func (p *pageSource) work(ctx context.Context, _ *http.Request) (any, error) {
	v := &vitals{now: time.Now()}
	var err error
	if v.status, err = p.client.Status(ctx); err != nil {
		return nil, err
	}
	if v.members, err = p.client.Members(ctx); err != nil {
		return nil, err
	}
	all, err := p.client.Schedules(ctx)
	if err != nil {
		return nil, err
	}
	v.schedules, v.unplaced = all.Schedules, unplaced(ctx, p.client, v)
	out := webWork{Schedules: []webSchedule{}}
	for _, s := range all.Schedules {
		row := webSchedule{Name: s.Name, When: cmp.Or(orEmpty(s.Cron), "on "+orEmpty(s.Event)), Command: commandOf(s.Spec.Name, s.Spec.Argv, s.Spec.Args), Paused: s.Paused, Task: s.Task, Last: s.Last, Ended: s.Ended}
		if len(s.Next) > 0 {
			row.Next = &s.Next[0]
		}
		out.Schedules = append(out.Schedules, row)
	}
	wrong := judge.Cluster(&judge.Facts{Node: &judge.Node{Schedules: all}})
	wrong = append(wrong, v.wrongWork()...)
	wrong = append(wrong, p.waiting(ctx, v)...)
	out.Wrong = worstFirst(append(wrong, p.failed(ctx, v.now)...))
	return out, nil
}

// wrongWork is what hb check warns of in the cluster's work, with what to do.
func (v *vitals) wrongWork() (found []judge.Finding) {
	remedies := map[string]string{
		"unplaced":    "hb task show ID says what keeps each member from it",
		"failed":      "hb logs SCHEDULE has what it printed; hb schedule run SCHEDULE runs it now",
		"overlapping": "hb logs SCHEDULE has what its task prints; hb task cancel ID ends that",
		"unable":      "hb doctor on that machine says what it lacks",
	}
	for _, f := range append(v.workReadings(), unableReading(v.status)) {
		if remedy := remedies[f.Name]; remedy != "" && f.Value > 0 {
			found = append(found, judge.Finding{ID: f.Name, Severity: judge.Warn, What: f.what, Remedy: []string{remedy}})
		}
	}
	return found
}

// waiting tells of a queue that does not move, with the reason of the first task in it.
func (p *pageSource) waiting(ctx context.Context, v *vitals) []judge.Finding {
	if v.status.Tasks.Queued <= len(v.unplaced) { // of which all is said
		return nil
	}
	page, err := p.client.TaskPage(ctx, client.TaskQuery{Status: []string{api.Queued}})
	if err != nil || len(page.Tasks) == 0 || page.Tasks[0].Submitted == nil {
		return nil
	}
	first := page.Tasks[0]
	since := v.now.Sub(*first.Submitted)
	if since < unplacedAfter {
		return nil
	}
	finding := judge.Finding{
		ID: "queued", Severity: judge.Warn, Remedy: []string{"hb task show " + first.ID + " says how each member looks to it"},
		What: fmt.Sprintf("%s for a member, the first for %s", plural(v.status.Tasks.Queued, "task")+" wait", ago(since)),
	}
	if full, err := p.client.Task(ctx, first.ID); err == nil {
		finding.Why = orEmpty(full.Waiting)
	}
	return []judge.Finding{finding}
}

const (
	// failedLately is how long ago a task may have failed to be named, and failedAsked how
	// many at most are looked at.
	failedLately = time.Hour
	failedAsked  = 100
	failedNamed  = 5
)

// failed names the tasks that did not end well lately.
func (p *pageSource) failed(ctx context.Context, now time.Time) []judge.Finding {
	page, err := p.client.TaskPage(ctx, client.TaskQuery{Newest: failedAsked, Status: []string{api.Failed, api.TimedOut, api.Unknown}})
	if err != nil {
		return nil
	}
	var names []string
	for _, t := range slices.Backward(page.Tasks) {
		if t.Ended != nil && now.Sub(*t.Ended) < failedLately {
			names = append(names, fmt.Sprintf("%s (%s)", t.Name, t.ID))
		}
	}
	if len(names) == 0 {
		return nil
	}
	what := plural(len(names), "task") + " failed in the last hour: " + strings.Join(names[:min(len(names), failedNamed)], ", ")
	if more := len(names) - failedNamed; more > 0 {
		what += fmt.Sprintf(" and %d more", more)
	}
	return []judge.Finding{{ID: "task-failed", Severity: judge.Warn, What: what, Remedy: []string{"hb logs ID has what it printed; hb task retry ID submits it once more"}}}
}
