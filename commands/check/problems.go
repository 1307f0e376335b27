package check

import (
	"context"
	"fmt"

	"hb/commands/doctor/judge"
	"hb/commands/render"
	"hb/core/client"
)

// taskProblems returns a warning for each member that fails a job, and for each task that is lost
// again and again. An older node or leader knows of none.
func taskProblems(ctx context.Context, cl *client.Client) (found []judge.Finding) {
	const most = 3 // of each kind
	all, err := cl.TaskProblems(ctx)
	if err != nil {
		return nil
	}
	count := map[string]int{}
	for _, p := range all.Problems {
		if count[p.Kind]++; count[p.Kind] <= most {
			found = append(found, judge.Finding{ID: p.Kind, Severity: judge.Warn, What: render.Safe(p.What), Remedy: []string{"hb task show " + p.Task + " lists its attempts"}})
		}
	}
	if more := len(all.Problems) - len(found); more > 0 {
		found[len(found)-1].What += fmt.Sprintf(" (and %d more such problems)", more)
	}
	return found
}
