package follow

import (
	"context"
	"errors"
	"slices"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// Wait waits for the end of a task, and returns its exit code as an error. On a terminal it shows
// the progress of a task with elements.
func Wait(ctx context.Context, c *console.Console, cl *client.Client, id string) error {
	p, notes := newProgress(c, 0), *c
	notes.Stderr = p
	polling, cancel := context.WithCancel(ctx)
	stop := p.startTicker(func() {
		if !p.bar.Visible() {
			return
		}
		page, err := cl.TaskPage(polling, client.TaskQuery{IDPrefix: id, Newest: 1})
		if err != nil || len(page.Tasks) == 0 {
			return
		}
		now := page.Tasks[0].Progress
		if now == nil {
			cancel()
			return
		}
		p.mutex.Lock()
		defer p.mutex.Unlock()
		p.done, p.failed, p.total = int(now.Done), int(now.Failed), int(now.Total)
		p.unequal = now.Unequal
		if p.running.IsZero() && p.done > 0 {
			p.running, p.doneBefore = time.Now(), p.done
		}
	})
	r, task := &run{console: &notes, client: cl, noOutput: true}, cl.Attach(&api.Task{ID: id})
	end, err := r.print(ctx, task, plainPrinter{c})
	cancel()
	stop()
	r.console = c
	if err == nil && end.Task.Status != api.Cancelled && len(end.Task.RetriedAs) > 0 { // a cancelled one has an error with a hint
		c.Notef("hb: task %s has the status %s\nhint: %s", end.Task.ID, end.Task.Status, resumeHint(end.Task))
	}
	if err == nil && end.Task.All && end.Task.Status != api.Succeeded && !c.IsJSON() {
		noteUnfinished(ctx, c, cl, end.Task)
	}
	return r.finishSingle(ctx, task, end, err)
}

// noteUnfinished names the machines on which a task with --all did not start or was cancelled. For a rollout, it
// lists all machines by their states, and names those that are still drained.
func noteUnfinished(ctx context.Context, c *console.Console, cl *client.Client, task *api.Task) {
	noteMissing(c, task, false)
	if len(task.Elements) > 0 && task.Elements[0].Step != nil {
		noteDrained(ctx, c, cl, task, "%s is drained") // it may have been drained after the run
	}
	if isRollout(task) {
		noteMachines(c, cl, task)
		return
	}
	var cancelled []string
	for _, e := range task.Elements {
		name := Label(task, &e)
		missing := slices.ContainsFunc(task.Missing, func(m api.Missing) bool { return m.Node == name })
		if e.Status == api.Cancelled && !missing {
			cancelled = append(cancelled, name)
		}
	}
	if len(cancelled) > 0 {
		slices.Sort(cancelled)
		c.Notef("cancelled: %s", render.Safe(hostlist.Some(cancelled)))
	}
}

// recordAfterTimeout returns the current record of a task if ctx has passed its deadline, and the
// node answers at once. Otherwise it returns nil.
func (r *run) recordAfterTimeout(ctx context.Context, id string) *api.Task {
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	task, err := r.client.Task(ctx, id)
	if err != nil {
		return nil
	}
	return task
}

// lateError is like waitError, but names the members on which a task for all has not ended.
// The record may be nil.
func lateError(ctx context.Context, id string, record *api.Task, err error) error {
	err = waitError(ctx, id, err)
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok || record == nil || !record.All {
		return err
	}
	var late []string
	named := map[string]bool{} // only the first open step of a machine counts
	for _, e := range record.Elements {
		if api.IsFinal(e.Status) || e.Node == nil || named[*e.Node] {
			continue
		}
		named[*e.Node] = true
		status := e.Status
		if isCheck(&e) {
			status = "check " + status
		}
		late = append(late, *e.Node+" ("+status+")")
	}
	slices.Sort(late)
	if len(late) > 0 {
		fault.Message += " on " + hostlist.Some(late)
	}
	return fault
}
