package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

const (
	// memberTasksShown is how many tasks the page of a member has.
	memberTasksShown = 20
	// elementsSearched is how many elements are read to find those of one machine. The node's search
	// also matches lines and longer names.
	elementsSearched = 200
)

// memberTasks returns the newest tasks of the member ?id=, each with its result on that member.
func (p *source) memberTasks(ctx context.Context, r *http.Request) (any, error) {
	members, err := p.client.Members(ctx)
	if err != nil {
		return nil, err
	}
	all := members.All()
	at := slices.IndexFunc(all, func(m api.Member) bool { return m.ID == r.FormValue("id") })
	if at < 0 {
		return nil, core.Faultf(core.CodeUnheard, "there is no such member any more")
	}
	rows, err := p.taskRows(ctx, client.TaskQuery{Newest: memberTasksShown, Node: all[at].ID})
	if err != nil {
		return nil, err
	}
	for i, row := range rows {
		if row.Progress == nil || row.Status == api.Succeeded { // it has the same result everywhere
			continue
		}
		// The list was read from the node's own copy, too.
		t, err := p.client.TaskWithElements(client.WithStale(ctx), row.ID, elementsSearched, all[at].Name)
		if err != nil {
			return nil, err
		}
		rows[i] = partOn(all[at].Name, row, t)
	}
	return rows, nil
}

// partOn returns the row of a task with the result of its worst element on a machine. For a task that
// runs on all machines, the row leads to that element. A list that has not ended keeps its status,
// because the machine may get more of its lines.
func partOn(machine string, row TaskRow, t *api.Task) TaskRow {
	worst := slices.IndexFunc(t.Elements, func(e api.Element) bool { return render.Text(e.Node) == machine }) // failures come first
	if worst < 0 {
		return row
	}
	e := t.Elements[worst]
	isOpenList := !t.All && row.Ended == nil
	if isOpenList && (e.Exit == nil || *e.Exit == 0) {
		return row // nothing sets this machine apart
	}
	row.Part = true
	row.Exit = e.Exit
	if !isOpenList {
		row.Status = e.Status
	}
	if t.All {
		row.ID = fmt.Sprint(t.ID, ".", e.N)
	}
	return row
}
