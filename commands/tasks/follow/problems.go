package follow

import (
	"context"
	"strings"
	"time"

	"hb/commands/render"
)

// noteProblems names the members that have failed a task's job while others succeeded. It is
// silent if the leader does not answer at once.
func (r *run) noteProblems(ctx context.Context, id string) {
	if r.console.IsJSON() || r.console.Quiet {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	all, err := r.client.TaskProblems(ctx)
	if err != nil {
		return
	}
	for _, p := range all.Problems {
		if task, _, _ := strings.Cut(p.Task, "."); task == id {
			r.console.Notef("hb: %s", render.Safe(p.What))
		}
	}
}
