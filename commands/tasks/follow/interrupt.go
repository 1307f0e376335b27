package follow

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"hb/commands/console"
	"hb/core"
	"hb/core/client"
)

// requestTimeout limits the requests that are made beside the wait, such as a cancellation.
const requestTimeout = 10 * time.Second

// submitGrace is how long hb still waits for a submission after ^C, so that it can cancel the
// task.
const submitGrace = 2 * time.Second

// followSignals closes r.interrupt at the first ^C, and calls detach at the second and at any
// other signal, until end is called. Shells make background jobs ignore SIGINT because of the
// key; without a terminal the signal is meant for the job, so it is handled anyway.
func (r *run) followSignals(ctx context.Context, detach context.CancelCauseFunc) (end func()) {
	signals := make(chan os.Signal, 4)
	console.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	if !console.HasTerminal() {
		signal.Notify(signals, syscall.SIGINT)
	}
	go func() {
		for first := true; ; first = false {
			select {
			case sig := <-signals:
				if sig != syscall.SIGINT || !first {
					detach(detached{sig, !first && r.awaitCancellation()})
					console.AbortBlockedOutput()
					return
				}
				close(r.interrupt)
			case <-ctx.Done():
				return
			}
		}
	}()
	return func() { signal.Stop(signals) }
}

// awaitCancellation reports whether the node confirms the cancellation soon. Exiting at once could lose
// it, because timeout(1) sends its signal twice.
func (r *run) awaitCancellation() bool {
	select {
	case accepted := <-r.cancelled:
		return accepted
	case <-time.After(submitGrace):
		return false
	}
}

// detachTimeout limits the last request that hb makes after a signal has told it to exit.
const detachTimeout = time.Second

// detachedAfterEnd returns the error for a signal that came while hb was still printing an ended
// task, as with a slow reader. It returns nil unless the task is known to have ended.
func (r *run) detachedAfterEnd(d detached, id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), detachTimeout)
	defer cancel()
	task, err := r.client.Task(ctx, id)
	if err != nil || task.Ended == nil {
		return nil
	}
	return core.Faultf(d.code(), "detached from task %s, which has ended as %s", id, task.Status).WithHint("see all of its output: hb logs %s", id)
}

// cancelOn calls cancel when interrupt is closed, unless ctx ends first.
func cancelOn(ctx context.Context, interrupt <-chan struct{}, cancel func()) {
	select {
	case <-interrupt:
		cancel()
	case <-ctx.Done():
	}
}

// cancelOnInterrupt cancels the task at ^C, until end is called. end waits for a cancellation
// in progress, unless ctx has ended.
func (r *run) cancelOnInterrupt(ctx context.Context, task *client.TaskHandle) (end func()) {
	runs, ended := context.WithCancel(ctx)
	said := make(chan struct{})
	go func() {
		defer close(said)
		cancelOn(runs, r.interrupt, func() { r.cancelTask(task) })
	}()
	return func() {
		ended()
		select {
		case <-said:
		case <-ctx.Done():
		}
	}
}

// cancelTask cancels a task. It sends the request before it prints, because the reader of the
// message may be stopped.
func (r *run) cancelTask(task *client.TaskHandle) {
	c := r.console
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	id, answer := task.Current(), make(chan error, 1)
	go func() {
		err := task.Cancel(ctx)
		r.cancelled <- err == nil
		answer <- err
	}()
	if !c.Quiet && id != "" {
		fmt.Fprintf(c.Stderr, "hb: cancelling task %s\nhint: press ^C again to exit without waiting for it to end\n", id)
	}
	if err := <-answer; err != nil {
		console.Report(c.Stderr, err, c.Quiet)
	}
}

// interruptDelay is how much later than its reader hb may get the same ^C, as in hb run --
// make 2>&1 | tee log.
const interruptDelay = 200 * time.Millisecond

// leaveUnread leaves a task running whose output has no reader any more, unless ^C has ended
// that reader.
func leaveUnread(ctx context.Context, c *console.Console, cl *client.Client, id string, interrupt <-chan struct{}) error {
	select {
	case <-interrupt:
		if _, err := cl.WaitTaken(ctx, id); err != nil {
			return waitError(ctx, id, err)
		}
		return console.ErrUnread
	case <-time.After(interruptDelay):
	}
	asked, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if task, err := cl.Task(asked, id); err == nil && task.Ended == nil && !c.Quiet {
		fmt.Fprintf(c.Stderr, "hb: the program that read the output has ended, but task %s continues\nhint: hb task cancel %s\n", id, id)
	}
	return console.ErrUnread
}
