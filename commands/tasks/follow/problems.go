package follow

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// noteProblems names the members on which the failures of a task or its job gather.
func (r *run) noteProblems(ctx context.Context, t *api.Task) {
	if r.console.IsJSON() || r.console.Quiet {
		return
	}
	if t.Progress != nil && len(t.Elements) == 0 { // the end of a list comes without its elements
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		if whole, err := r.client.Task(ctx, t.ID); err == nil {
			t = whole
		}
	}
	for _, problem := range Problems(ctx, r.client, t) {
		r.console.Notef("hb: %s", render.Safe(problem))
	}
}

// Problems returns a sentence for each member on which the failures of a task or its job gather.
// It does without the leader's knowledge if that does not answer at once.
func Problems(ctx context.Context, cl *client.Client, t *api.Task) (sentences []string) {
	for _, f := range t.FailuresOn {
		others := "no other member had any"
		if f.OthersAttempts > 0 {
			others = fmt.Sprintf("elsewhere %d of %d failed", f.OthersFailed, f.OthersAttempts)
		}
		sentences = append(sentences, fmt.Sprintf("the failures gather on %s: %d of its %d attempts failed, and %s", f.Node, f.Failed, f.Attempts, others))
	}
	if len(sentences) > 0 || !hasFailures(t) {
		return sentences
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	all, err := cl.TaskProblems(ctx)
	if err != nil {
		return nil
	}
	for _, p := range all.Problems {
		task, _, _ := strings.Cut(p.Task, ".")
		failedThere := func(a api.Attempt) bool { return a.Node == p.Node && (a.Exit == nil || *a.Exit != 0) }
		sameJob := p.Name == t.Name && slices.ContainsFunc(t.Attempts, failedThere)
		if task == t.ID || sameJob {
			sentences = append(sentences, p.What)
		}
	}
	return sentences
}

// hasFailures reports whether an attempt of a task, or of one of its elements, may have failed.
func hasFailures(t *api.Task) bool {
	return t.Status == api.Failed || t.Status == api.TimedOut || len(t.Attempts) > 1 || t.Progress != nil && !t.All
}
