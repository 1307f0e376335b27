package web

import (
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
	shared, err := p.records.get(ctx, r.FormValue("id"))
	if err != nil {
		return nil, err
	}
	t := new(*shared)
	t.Changes, _ = p.client.ChangesIfFailed(ctx, t) // the task is shown without them, too
	out := TaskView{Task: t, Command: render.Command(t.Name, t.Argv, t.Args), Counts: map[string]int{}}
	out.Advice = adviceFor(t, p.parentOf(ctx, t))
	for _, e := range t.Elements {
		out.Counts[e.Status]++
	}
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	t.Elements, out.Matching = selectElements(t.Elements, r.FormValue("find"), max(limit, elementsShown))
	return out, nil
}

// selectElements returns the most urgent of the elements whose line or member contains find, and how
// many match in all.
func selectElements(all []api.Element, find string, limit int) (shown []api.Element, matching int) {
	var byUrgency [4][]api.Element
	for _, e := range all {
		if find != "" && !contains(render.Text(e.Item)+" "+render.Text(e.Node), find) {
			continue
		}
		matching++
		if u := urgency(e.Status); len(byUrgency[u]) < limit {
			byUrgency[u] = append(byUrgency[u], e)
		}
	}
	shown = append([]api.Element{}, slices.Concat(byUrgency[:]...)...) // the page expects no null
	return shown[:min(len(shown), limit)], matching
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
	parent, _ := p.records.get(ctx, id) // without it no retry is advised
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
