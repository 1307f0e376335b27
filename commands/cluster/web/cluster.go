package web

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"hb/commands/doctor/judge"
	"hb/commands/doctor/probe"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/problems"
	"hb/core/problems/gather"
)

// source answers the requests of the page.
type source struct {
	client  *client.Client
	timeout time.Duration // of each request
}

// New returns the site that shows the cluster of cl. timeout limits each request to the node.
func New(cl *client.Client, timeout time.Duration) *Site {
	p := &source{client: cl.WithoutReconnect(), timeout: timeout} // the page asks again, and says so meanwhile
	site := &Site{timeout: timeout, Answers: map[string]Answer{}, Streams: map[string]http.HandlerFunc{"output": p.output}}
	for name, answer := range map[string]func(context.Context, *http.Request) (any, error){
		"look": p.look, "load": p.load, "mesh": p.mesh, "tasks": p.tasks, "task": p.task, "work": p.work, "story": p.story,
		"schedule": p.schedule, "lists": p.lists, "member-tasks": p.memberTasks,
	} {
		site.Answers[name] = func(r *http.Request) (any, error) {
			ctx, cancel := context.WithTimeout(r.Context(), timeout)
			defer cancel()
			return answer(ctx, r)
		}
	}
	return site
}

// Overview is what the page polls for.
type Overview struct {
	Status  *api.Status     `json:"status"`
	Members []api.Member    `json:"members"`
	Spare   int             `json:"spare"`  // voters that may still be lost
	Cursor  string          `json:"cursor"` // of the newest event: when it changes, the story has
	Wrong   []judge.Finding `json:"wrong"`
	Count   int             `json:"count"` // of the problems that are no notes; Wrong may have several in one line
}

// look returns the state of the cluster, and looks for events after the cursor ?since=.
func (p *source) look(ctx context.Context, r *http.Request) (any, error) {
	g := Overview{Cursor: cmp.Or(r.FormValue("since"), "0")}
	list, err := gather.List(ctx, p.client, gather.Quick)
	if err != nil {
		return nil, err
	}
	g.Status, g.Wrong = list.Status, []judge.Finding{}
	for _, problem := range problems.Fold(list.Problems) {
		g.Wrong = append(g.Wrong, judge.FindingOf(problem))
	}
	for _, problem := range list.Problems {
		if judge.FindingOf(problem).Severity != judge.Note {
			g.Count++
		}
	}
	members, err := p.client.Members(ctx)
	if err != nil {
		return nil, err
	}
	g.Members, g.Spare = members.All(), g.Status.VotersToSpare(members.Members)
	q := client.EventQuery{Since: g.Cursor, Kinds: render.StoredEventKinds()}
	err = p.client.Events(ctx, q, func(e *api.Event, _ client.Place) error {
		g.Cursor = e.Cursor
		return nil
	})
	if err != nil {
		return nil, err
	}
	return g, nil
}

func (p *source) load(ctx context.Context, _ *http.Request) (any, error) {
	return p.client.Load(ctx)
}

// MeshView holds the round trips between all members.
type MeshView struct {
	Names []string `json:"names"`
	Of    int      `json:"of"` // so many members, where not all can take part; else 0
	// Trips are the round trips in seconds, from each to each; -1: packets are lost on the
	// way there; null: nobody could tell.
	Trips [][]*float64 `json:"trips"`
	Wrong []string     `json:"wrong"`
}

func (p *source) mesh(ctx context.Context, _ *http.Request) (any, error) {
	list, err := p.client.Members(ctx)
	if err != nil {
		return nil, err
	}
	out := MeshView{Names: []string{}, Trips: [][]*float64{}, Wrong: []string{}}
	whom := probe.Sample(list.Members)
	if len(whom) > 0 {
		out.Of = len(list.Members)
	}
	mesh, err := p.client.ProbeMesh(ctx, whom)
	if err != nil {
		return nil, err
	}
	times, problems := probe.RoundTrips(mesh)
	out.Trips, out.Wrong = append(out.Trips, times...), append(out.Wrong, problems...)
	for _, member := range mesh.Members {
		out.Names = append(out.Names, member.Name)
	}
	return out, nil
}
