package follow

import (
	"context"
	"errors"
	"time"

	"hb/commands/console"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// LogOptions are the flags of hb logs.
type LogOptions struct {
	Follow      bool
	AllAttempts bool
	NoNames     bool
	// Tail, unless nil, is how many last lines of each stream of each element are printed.
	Tail *int
	// Timeout is how long the node may stay silent; 0 means no limit. Time that the reader of
	// the output takes does not count.
	Timeout time.Duration
	// Resolve returns the task that id stands for, if the node has answered with err.
	Resolve func(ctx context.Context, cl *client.Client, id string, err error) (*api.Task, error)
}

// Logs prints the output of a task, or of all its elements.
func Logs(ctx context.Context, c *console.Console, cl *client.Client, id string, o LogOptions) (err error) {
	r := &run{Options: Options{KeepOrder: true, AllAttempts: o.AllAttempts, NoNames: o.NoNames}, attached: true, console: c, client: cl, noWait: !o.Follow, salvage: !c.IsJSON()}
	if o.Timeout > 0 {
		silent := core.Faultf(core.CodeTimeout, "no answer in time").WithHint("--timeout gives the node longer")
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		defer cancel(nil)
		r.idle = &idleTimer{o.Timeout, time.AfterFunc(o.Timeout, func() { cancel(silent) })}
		defer func() {
			if errors.Is(context.Cause(ctx), silent) {
				err = silent
			}
		}()
	}
	ctx, record, err := findRecord(ctx, c, cl, id, o.Follow)
	if err != nil {
		if record, err = o.Resolve(ctx, cl, id, err); err != nil {
			return err
		}
	}
	if record.ItemsAreNumbers && len(record.Elements) > 0 && !c.IsJSON() {
		record.Items = nil // a retried array is printed like an array, not like lines
	}
	r.mayRetry = record.Retries > 0 && record.Ended == nil
	task := cl.Attach(record)
	var p printer = plainPrinter{c}
	if task.HasLines() {
		p = &linePrinter{c: c, id: task.ID, elements: record.Elements, progress: &progress{bar: new(console.Bar)}}
	} else if task.HasElements() {
		p = &elementPrinter{c: c, run: r, logs: true}
	}
	if o.Tail != nil && o.Follow {
		if p, err = skipToTail(ctx, task, p, *o.Tail); err != nil {
			return err
		}
	} else if o.Tail != nil {
		p = &tailPrinter{printer: p, ctx: ctx, most: *o.Tail, kept: map[uint32]*[2]tail{}}
	}
	end, err := r.print(ctx, task, p)
	if err == nil {
		r.idle.stop()
		r.noteUnreadAttempts(ctx, record)
		noteRetry(c, record)
	}
	if err == nil && end.Incomplete && r.diverged {
		return divergedError(task.ID)
	}
	if err == nil && end.Incomplete {
		return core.Faultf(core.CodeTaskLost, "some of the output of task %s is missing here", task.ID)
	}
	return r.withGarbled(err)
}

// noteRetry names the newest retry of a task, if it has one.
func noteRetry(c *console.Console, t *api.Task) {
	if n := len(t.RetriedAs); n > 0 {
		retry := t.RetriedAs[n-1]
		c.Notef("hb: task %s was retried as %s (%s), whose output is not shown here\nhint: hb logs %[2]s", t.ID, retry.ID, retry.Status)
	}
}

// findRecord returns the record of a task, and the context in which to read its output. A task that has ended
// is read even without a quorum. For other tasks, findRecord waits for a quorum if follow is set.
func findRecord(ctx context.Context, c *console.Console, cl *client.Client, id string, follow bool) (context.Context, *api.Task, error) {
	record, err := cl.Task(ctx, id)
	if errors.Is(err, client.ErrNoQuorum) {
		stale := client.WithStale(ctx)
		if own, err := cl.Task(stale, id); err == nil && own.Ended != nil {
			return stale, own, nil
		}
	}
	if follow && client.IsTemporary(err) { // the task continues without a leader, too
		defer noteNoLeader(ctx, c, cl)()
		record, err = cl.TakenTask(ctx, id)
	}
	return ctx, record, err
}

// idleTimer fires when the node has been silent for limit. A nil idleTimer never does.
type idleTimer struct {
	limit time.Duration
	timer *time.Timer
}

func (t *idleTimer) stop() {
	if t != nil {
		t.timer.Stop()
	}
}

func (t *idleTimer) restart() {
	if t != nil {
		t.timer.Reset(t.limit)
	}
}
