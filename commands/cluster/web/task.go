package web

import (
	"context"
	"net/http"
	"strconv"
	"strings"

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
	Stale    bool           `json:"stale"` // no majority has confirmed it
}

// Advice is a command that the page suggests, and what it does.
type Advice struct {
	Command string `json:"command"`
	Effect  string `json:"effect"`
}

// task returns the task ?id= with at most ?limit= of the elements whose line or member contains
// ?find=. Those that have failed come first, and then those that run.
func (p *source) task(ctx context.Context, r *http.Request) (any, error) {
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	var t *api.Task
	ctx, stale, err := p.readOrStale(ctx, func(ctx context.Context) (err error) {
		t, err = p.client.TaskWithElements(ctx, r.FormValue("id"), max(limit, elementsShown), r.FormValue("find"))
		return err
	})
	if err != nil {
		return nil, err
	}
	t.Changes, _ = p.client.ChangesIfFailed(ctx, t) // the task is shown without them, too
	out := TaskView{Task: t, Command: commandLine(t.Name, t.Argv, t.Args), Counts: t.ElementPage.Counts, Matching: t.ElementPage.Matching}
	out.Stale = stale
	out.Advice = adviceFor(t, p.parentOf(ctx, t))
	return out, nil
}

// parentOf returns the task that t is an element of, or nil.
func (p *source) parentOf(ctx context.Context, t *api.Task) *api.Task {
	id, _, isElement := strings.Cut(t.ID, ".")
	if !isElement || t.Ended == nil {
		return nil
	}
	parent, _ := p.client.TaskWithElements(ctx, id, 0, "") // without it no retry is advised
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
	case !mayBeRolling(t): // a rolling run cannot start over
		advice = append(advice, Advice{"hb task retry " + id, "runs it again"})
	}
	return advice
}

// canRetryFailed reports whether a task has elements that are known not to have succeeded.
func canRetryFailed(t *api.Task) bool {
	for status := range t.ElementPage.Counts {
		if status != api.Succeeded && status != api.Unknown {
			return true
		}
	}
	return len(t.Missing) > 0
}

// mayBeRolling reports whether a task may be a rolling run. Only its elements show that, so it
// returns true for any task with --all whose elements a search has filtered out.
func mayBeRolling(t *api.Task) bool {
	if len(t.Elements) == 0 {
		return t.All && len(t.ElementPage.Counts) > 0
	}
	return t.Elements[0].Step != nil
}
