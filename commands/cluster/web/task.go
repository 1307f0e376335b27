package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"hb/commands/render"
	"hb/core/api"
)

// elementsShown is how many elements of a task the page gets, unless it asks for more.
const elementsShown = 100

// TaskView is a task on its own page.
type TaskView struct {
	*api.Task
	Command  string         `json:"command"`
	Counts   map[string]int `json:"counts"`   // of elements, by status
	Matching int            `json:"matching"` // how many elements ?find= selects
	Advice   []Advice       `json:"advice"`
}

// Advice is a command that the page suggests, and what it does.
type Advice struct {
	Command string `json:"command"`
	Effect  string `json:"effect"`
}

// task returns the task ?id= with at most ?limit= of the elements whose line or member contains
// ?find=. Those that have failed come first, and then those that run.
func (p *source) task(ctx context.Context, r *http.Request) (any, error) {
	t, err := p.client.Task(ctx, r.FormValue("id"))
	if err != nil {
		return nil, err
	}
	t.Changes, _ = p.client.ChangesIfFailed(ctx, t) // the task is shown without them, too
	out := TaskView{Task: t, Command: render.Command(t.Name, t.Argv, t.Args), Counts: map[string]int{}}
	out.Advice = adviceFor(t, p.parentOf(ctx, t))
	for _, e := range t.Elements {
		out.Counts[e.Status]++
	}
	find := r.FormValue("find")
	t.Elements = slices.DeleteFunc(t.Elements, func(e api.Element) bool {
		return !contains(render.Text(e.Item)+" "+render.Text(e.Node), find)
	})
	slices.SortStableFunc(t.Elements, func(a, b api.Element) int { return cmp.Compare(urgency(a.Status), urgency(b.Status)) })
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	out.Matching = len(t.Elements)
	t.Elements = t.Elements[:min(len(t.Elements), max(limit, elementsShown))]
	return out, nil
}

// urgency orders elements by their status, the lowest first.
func urgency(status string) int {
	switch status {
	case api.Failed, api.TimedOut, api.Unknown:
		return 0
	case api.Running, api.Assigned, api.Cancelling:
		return 1
	case api.Succeeded:
		return 3
	}
	return 2
}

// parentOf returns the task that t is an element of, or nil.
func (p *source) parentOf(ctx context.Context, t *api.Task) *api.Task {
	id, _, isElement := strings.Cut(t.ID, ".")
	if !isElement || t.Ended == nil {
		return nil
	}
	parent, _ := p.client.Task(ctx, id) // without it no retry is advised
	return parent
}

// adviceFor returns the commands that hb accepts for a task in its present state.
func adviceFor(t, parent *api.Task) []Advice {
	if t.Ended == nil {
		return []Advice{{"hb task cancel " + t.ID, "ends it"}}
	}
	advice := []Advice{{"hb logs " + t.ID, "prints its output"}}
	id, n, isElement := strings.Cut(t.ID, ".")
	switch {
	case isElement && (parent == nil || parent.Ended == nil):
	case isElement:
		advice = append(advice, Advice{"hb task retry --only " + n + " " + id, "runs this element again"})
	case canRetryFailed(t):
		advice = append(advice, Advice{"hb task retry --failed " + id, "runs again what has not succeeded"})
	case len(t.Elements) == 0 || t.Elements[0].Step == nil: // a rolling run cannot start over
		advice = append(advice, Advice{"hb task retry " + id, "runs it again"})
	}
	return advice
}

// canRetryFailed reports whether a task has elements that are known not to have succeeded.
func canRetryFailed(t *api.Task) bool {
	return len(t.Missing) > 0 || slices.ContainsFunc(t.Elements, func(e api.Element) bool {
		return e.Status != api.Succeeded && e.Status != api.Unknown
	})
}
