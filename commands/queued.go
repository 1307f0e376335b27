package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// A task that is queued for longer than firstLook is asked why; then ever more
// seldom, so that many who wait do not keep the leader busy.
const (
	firstLook = time.Second
	mostPause = 15 * time.Second
)

// sayWhyQueued tells who waits for a task why it is not run yet, each reason once,
// until the function that it gives is called.
func (c *call) sayWhyQueued(ctx context.Context, cl *client.Client, id string) (end func()) {
	if c.quiet {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		said := map[string]bool{}
		for pause := firstLook; ; pause = min(2*pause, mostPause) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			reason := whyWaiting(ctx, cl, id)
			kind, _, _ := strings.Cut(reason, " again in ") // the time is another each time
			if kind != "" && !said[kind] {
				said[kind] = true
				fmt.Fprintf(c.stderr, "hb: waiting: %s\n", render.Safe(reason))
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// sayNoLeader tells who submits a task, and has no answer after a moment, if that is because
// the cluster has no leader to take it, until the function that it gives is called.
func (c *call) sayNoLeader(ctx context.Context, cl *client.Client) (end func()) {
	if c.quiet {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-ctx.Done():
			return
		case <-time.After(firstLook):
		}
		asked, stop := context.WithTimeout(ctx, answerTime)
		defer stop()
		if s, err := cl.Status(asked); err == nil && s.Leader.ID == nil {
			fmt.Fprintf(c.stderr, "hb: waiting for a leader: %s\n", render.Safe(cmp.Or(orEmpty(s.Plight), "none is known yet")))
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// whyWaiting is why a task is not run yet, or nothing can be known of it; empty: it
// runs, or the wait itself says what is wrong.
func whyWaiting(ctx context.Context, cl *client.Client, id string) string {
	asked, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	switch task, err := cl.Task(asked, id); {
	case ctx.Err() != nil: // the wait is over
		return ""
	case errors.Is(err, client.ErrTimeout):
		return fmt.Sprintf("the node has not answered for %.0f s", answerTime.Seconds())
	case errors.Is(err, client.ErrNoQuorum):
		return err.Error()
	case err != nil:
		return ""
	case task.Waiting == nil:
		return whyNoneBegins(asked, cl, task)
	default:
		return clockTimes(*task.Waiting, time.Local)
	}
}

// whyNoneBegins is why none of a task's elements runs, if some wait; empty: one does. One
// that runs in its member's turn may be a reboot from which that has not come back.
func whyNoneBegins(ctx context.Context, cl *client.Client, task *api.Task) string {
	next := ""
	for _, e := range task.Elements {
		switch e.Status {
		case "queued":
			next = cmp.Or(next, fmt.Sprintf("%s.%d", task.ID, e.N))
		case "assigned", "running", "cancelling":
			if e.Step == nil {
				return ""
			}
		}
	}
	if next == "" {
		return ""
	}
	first, err := cl.Task(ctx, next)
	if err != nil {
		return ""
	}
	why := orEmpty(first.Waiting)
	if strings.HasPrefix(why, "it is not the turn of") || why == "the step before it has not ended" { // that passes by itself
		return ""
	}
	return why
}
