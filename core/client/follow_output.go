package client

import (
	"context"
	"fmt"

	"hb/core"
	"hb/core/api"
)

// outputReader turns the output of a task, or of one of its elements, into events.
type outputReader struct {
	*taskStream
	element  uint32
	only     uint32 // the only attempt that is reported; 0 means all
	noStderr bool   // it has been reported already
	attempt  uint32 // the latest that was announced
	ends     tails
}

// run reads the output to its end. It returns the record, and whether nothing was missing.
func (r *outputReader) run(ctx context.Context) (task *api.Task, whole bool, err error) {
	follow := !r.NoWait && r.kind != lineTask
	if r.LastAttempt && r.kind != lineTask {
		if err := r.readStderr(ctx); err != nil {
			return nil, false, err
		}
		follow = false
	}
	take := func(piece *api.Output) error { return r.take(ctx, piece) }
	task, err = r.output(ctx, follow, take)
	if r.element > 0 && !follow && isCode(err, core.CodeTaskLost) {
		task, err = r.skipSilent(ctx)
		return task, false, err
	}
	if err != nil {
		return nil, false, err
	}
	if !r.NoRepair {
		if err := r.ends.complete(task, take); err != nil {
			return nil, false, err
		}
	}
	if n := len(task.Attempts); n > 0 {
		err = r.announce(ctx, task.Attempts[n-1].N, task)
	}
	if err == nil && r.ends.missing(task) {
		err = r.reportLoss(ctx, task)
	}
	if whole = r.ends.whole(task); !whole {
		r.incomplete.Store(true)
	}
	return task, whole, err
}

// reportLoss emits OutputLost. With Salvage, the tails in the record come before it.
func (r *outputReader) reportLoss(ctx context.Context, task *api.Task) (err error) {
	lost := TaskEvent{Kind: OutputLost, Element: r.element, Task: task, Reason: r.client.whyLost(ctx, task, len(r.ends.ends) == 0)}
	if r.Salvage {
		lost.Salvaged, err = r.ends.salvage(task, func(piece *api.Output) error {
			return r.emit(ctx, TaskEvent{Kind: Printed, Element: r.element, Output: piece})
		})
	}
	if err != nil {
		return err
	}
	return r.emit(ctx, lost)
}

// skipSilent emits OutputLost for an element that runs on a silent machine, so that the output of the other
// elements is still read. It returns the element's record.
func (r *outputReader) skipSilent(ctx context.Context) (*api.Task, error) {
	task, err := r.client.Task(ctx, r.taskID())
	if err != nil {
		return nil, err
	}
	r.incomplete.Store(true)
	return task, r.emit(ctx, TaskEvent{Kind: OutputLost, Element: r.element, Task: task, Reason: "its machine is down"})
}

// taskID returns the ID of the task or element whose output is read.
func (r *outputReader) taskID() string {
	if r.element > 0 {
		return fmt.Sprintf("%s.%d", r.ID, r.element)
	}
	return r.ID
}

func (r *outputReader) output(ctx context.Context, follow bool, each func(*api.Output) error) (*api.Task, error) {
	last, err := r.client.output(ctx, r.taskID(), follow, r.element > 0 || !r.NoWait, each, func(reason string) error {
		if _, seen := r.stalls.LoadOrStore(reason, true); seen || r.NoReasons {
			return nil
		}
		return r.emit(ctx, TaskEvent{Kind: Waiting, Reason: reason})
	})
	r.ends.total = last.Total
	r.ends.cut = last.Cut
	return last.Task, err
}

// readStderr is the first pass for LastAttempt: it reports the standard error as it comes,
// and finds out which attempt is the last.
func (r *outputReader) readStderr(ctx context.Context) error {
	task, err := r.output(ctx, true, func(piece *api.Output) error {
		if err := r.announce(ctx, piece.Attempt, nil); err != nil || piece.Stream != "stderr" {
			return err
		}
		return r.emit(ctx, TaskEvent{Kind: Printed, Element: r.element, Output: piece})
	})
	if err == nil && len(task.Attempts) > 0 {
		r.only = task.Attempts[len(task.Attempts)-1].N
	}
	r.attempt, r.noStderr = r.only, true
	return err
}

func (r *outputReader) take(ctx context.Context, piece *api.Output) error {
	if r.only > 0 && piece.Attempt != r.only {
		return nil
	}
	r.ends.add(piece)
	if err := r.announce(ctx, piece.Attempt, nil); err != nil || r.noStderr && piece.Stream == "stderr" {
		return err
	}
	return r.emit(ctx, TaskEvent{Kind: Printed, Element: r.element, Output: piece})
}

// announce emits Retried if attempt is new and not the first.
func (r *outputReader) announce(ctx context.Context, attempt uint32, ended *api.Task) error {
	before := r.attempt
	if r.attempt = max(before, attempt); attempt <= max(before, 1) {
		return nil
	}
	isFirst := before == 0 && r.isFirstStart(ctx, attempt, ended)
	return r.emit(ctx, TaskEvent{Kind: Retried, Element: r.element, Attempt: attempt, Task: ended, FirstStart: isFirst})
}

// isFirstStart reports whether a task's record shows that no attempt before the given one has started. If
// task is nil, it asks for the record.
func (r *outputReader) isFirstStart(ctx context.Context, attempt uint32, task *api.Task) bool {
	if task == nil {
		var err error
		if task, err = r.client.Task(ctx, r.taskID()); err != nil {
			return false
		}
	}
	givenBack := uint32(0)
	for _, a := range task.Attempts {
		if a.N < attempt && a.GivenBack != "" {
			givenBack++
		}
	}
	return givenBack == attempt-1
}
