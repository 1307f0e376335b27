package commands

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"hb/commands/doctor/judge"
	"hb/commands/web"
	"hb/core/api"
	"hb/core/client"
)

// This file is what the page of hb web asks for about the cluster and its members.

// pageSource has the answers for the page.
type pageSource struct {
	c      *call
	client *client.Client
}

// site is the page with its answers.
func (p *pageSource) site() *web.Site {
	site := &web.Site{Answers: map[string]web.Answer{}, Streams: map[string]http.HandlerFunc{"output": p.output}}
	for name, answer := range map[string]func(context.Context, *http.Request) (any, error){
		"look": p.look, "load": p.load, "mesh": p.mesh, "tasks": p.tasks, "task": p.task, "work": p.work,
	} {
		site.Answers[name] = func(r *http.Request) (any, error) {
			limit, err := p.c.answerLimit(answerTime)
			if err != nil {
				return nil, err
			}
			if p.c.IsSet("timeout") { // that is for how long the page is served
				limit = answerTime
			}
			ctx, cancel := context.WithTimeout(r.Context(), cmp.Or(limit, time.Hour))
			defer cancel()
			return answer(ctx, r)
		}
	}
	return site
}

// glance is what the page asks for again and again.
type glance struct {
	Status  *api.Status     `json:"status"`
	Members []api.Member    `json:"members"`
	Spare   int             `json:"spare"` // voters that may still be lost
	Events  []api.Event     `json:"events"`
	Wrong   []judge.Finding `json:"wrong"`
}

// eventsAtFirst is how many events the page gets when it opens.
const eventsAtFirst = 100

// look gives the cluster as it is, and what has happened since the cursor ?since=.
func (p *pageSource) look(ctx context.Context, r *http.Request) (any, error) {
	g := glance{Events: []api.Event{}}
	var err error
	if g.Status, err = p.client.Status(ctx); err != nil {
		return nil, err
	}
	members, err := p.client.Members(ctx)
	if err != nil {
		return nil, err
	}
	g.Members, g.Spare = members.Members, g.Status.VotersToSpare(members.Members)
	q := client.EventQuery{Since: cmp.Or(r.FormValue("since"), "0"), Kinds: topEvents()}
	err = p.client.Events(ctx, q, func(e *api.Event, _ client.Place) error {
		g.Events = append(g.Events, *e)
		g.Events[len(g.Events)-1].Detail = eventDetail(e)
		return nil
	})
	if err != nil {
		return nil, err
	}
	g.Events = g.Events[max(0, len(g.Events)-eventsAtFirst):]
	g.Wrong = worstFirst(judge.Cluster(&judge.Facts{
		Version: p.c.App.Version, Now: time.Now(), Node: &judge.Node{Status: g.Status, Members: members},
	}))
	return g, nil
}

// worstFirst sorts findings; their list is never null.
func worstFirst(found []judge.Finding) []judge.Finding {
	slices.SortStableFunc(found, func(a, b judge.Finding) int { return cmp.Compare(a.Severity, b.Severity) }) // bad, warn
	return append([]judge.Finding{}, found...)
}

func (p *pageSource) load(ctx context.Context, _ *http.Request) (any, error) {
	return p.client.Load(ctx)
}

// webMesh is who hears whom.
type webMesh struct {
	Names []string `json:"names"`
	Of    int      `json:"of"` // so many members, where not all can take part; else 0
	// Trips are the round trips in seconds, from each to each; -1: packets are lost on the
	// way there; null: nobody could tell.
	Trips [][]*float64 `json:"trips"`
	Wrong []string     `json:"wrong"`
}

func (p *pageSource) mesh(ctx context.Context, _ *http.Request) (any, error) {
	list, err := p.client.Members(ctx)
	if err != nil {
		return nil, err
	}
	out := webMesh{Names: []string{}, Trips: [][]*float64{}, Wrong: []string{}}
	whom := meshChoice(list.Members)
	if len(whom) > 0 {
		out.Of = len(list.Members)
	}
	mesh, err := p.client.ProbeMesh(ctx, whom)
	if err != nil {
		return nil, err
	}
	m := newMatrix(mesh)
	if len(m.members) > 1 {
		out.Wrong = append(out.Wrong, m.words()...)
	}
	for from, member := range m.members {
		out.Names = append(out.Names, member.Name)
		row := make([]*float64, len(m.members))
		for to, pair := range m.pairs[from] {
			if row[to] = pair.RTT; no(pair.Arrives) {
				row[to] = new(-1.0)
			}
		}
		out.Trips = append(out.Trips, row)
	}
	return out, nil
}
