package cluster

import (
	"context"
	"time"

	"hb/commands/call"
	"hb/commands/console/live"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// membersView is `hb members --watch` on a terminal: the same table, in place.
type membersView struct {
	c        *call.Call
	at       time.Time
	list     *api.Members
	notes    []string
	selected int
	gone     error
}

func (v *membersView) Fetch(ctx context.Context, cl *client.Client) (func(), error) {
	list, err := readMembers(ctx, v.c, cl)
	if err != nil {
		return nil, err
	}
	if err := filterMembers(v.c, list); err != nil {
		return nil, err
	}
	notes := memberNotes(ctx, v.c, cl, list)
	return func() { v.list, v.notes, v.at = list, notes, time.Now() }, nil
}

func (v *membersView) SetError(err error) { v.gone = err }

func (v *membersView) Page() *render.Page {
	head := []render.Item{
		{Label: "cluster", Value: render.Text(v.list.Cluster.Name)},
		{Value: render.Plural(len(v.list.Members), "member")},
		{Value: v.at.Format(time.TimeOnly)},
	}
	if v.gone != nil {
		head = append(head, render.Item{Value: "no answer any more: what follows is old"})
	}
	shown, rest := summarize(v.c, v.list)
	if rest != "" {
		head = append(head, render.Item{Value: rest})
	}
	p := &render.Page{
		Head: [][]render.Item{head}, Table: membersTable(v.c, shown), Selected: v.selected - 1,
		Foot: "q leave  j k move",
	}
	if len(v.notes) > 0 {
		p.Tail = append([]string{"WHY"}, v.notes...)
	}
	return p
}

func (v *membersView) Press(k live.Key) {
	v.selected = live.Move(k, v.selected-1, len(v.list.Members)) + 1
}
