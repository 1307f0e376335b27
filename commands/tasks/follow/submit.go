package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// blockPause is how long --block waits before it asks again.
const blockPause = 500 * time.Millisecond

// Submit submits a task. With block it retries while the cluster has no room for it.
func Submit(ctx context.Context, c *console.Console, cl *client.Client, spec api.Spec, block bool) (*api.Submitted, error) {
	defer noteNoLeader(ctx, c, cl)()
	ctx, end := ShowCopying(ctx, c)
	defer end()
	for {
		got, err := cl.SubmitSpec(ctx, spec)
		var f *core.Fault
		if !errors.As(err, &f) {
			return got, err
		}
		if f.Code == core.CodeTimeout {
			return nil, explainUncommitted(ctx, cl, f)
		}
		if !block || f.Code != core.CodeBusy {
			return got, err
		}
		timer := time.NewTimer(blockPause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return nil, err
		}
	}
}

// explainUncommitted adds to the timeout of a change why the cluster cannot write, if that is known.
func explainUncommitted(ctx context.Context, cl *client.Client, timeout *core.Fault) *core.Fault {
	const patience = 3 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	found, err := cl.Problems(ctx, false)
	if err != nil {
		return timeout
	}
	for _, p := range found.Problems {
		if p.Code == "no-commit" || p.Code == "disk-full" && p.Severity == api.Critical {
			return core.Faultf(timeout.Code, "%s; this task may still enter the log later", p.Text()).
				WithHint("see what to do: hb status")
		}
	}
	return timeout
}

// NoteWarnings prints what the cluster has to say about the options of a task.
func NoteWarnings(c *console.Console, warnings []string) {
	for _, warning := range warnings {
		c.Notef("hb: %s", render.Safe(warning))
	}
}

// Shortened asks the leader which options of a spec members would shorten. It returns nothing if
// there is no answer.
func Shortened(ctx context.Context, cl *client.Client, spec api.Spec) []string {
	if spec.Grace == 0 && (spec.TimeLimit == 0 || len(spec.Argv) > 0) {
		return nil
	}
	e, err := cl.Explain(ctx, spec)
	if err != nil {
		return nil
	}
	return e.Warnings
}

// noteNoLeader prints a note if a request takes long because there is no leader, until end is
// called.
func noteNoLeader(ctx context.Context, c *console.Console, cl *client.Client) (end func()) {
	if c.Quiet {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-ctx.Done():
			return
		case <-time.After(noLeaderDelay):
		}
		asked, stop := context.WithTimeout(ctx, requestTimeout)
		defer stop()
		if s, err := cl.Status(asked); err == nil && s.Leader.ID == nil {
			fmt.Fprintf(c.Stderr, "hb: waiting for a leader: %s\n", render.Safe(cmp.Or(render.Text(s.Plight), "none is known yet")))
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// noLeaderDelay is how long a request may take before hb checks whether there is a leader.
const noLeaderDelay = time.Second
