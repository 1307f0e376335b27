package control

import (
	"net/http"

	"hb/core/api"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// taskProblems lists the members that fail a job, and the tasks that are lost again and again.
func (s server) taskProblems(r *http.Request) (any, error) {
	v, err := one[*wire.Explained](r.Context(), s, tasks.Explain{})
	if err != nil {
		return nil, err
	}
	out := api.TaskProblems{Schema: "hb.task-problems/1", Problems: []api.TaskProblem{}}
	for _, p := range v.Problems {
		out.Problems = append(out.Problems, api.TaskProblem{Kind: p.Kind, Task: p.Task, Node: p.Node, What: p.What})
	}
	return out, nil
}
