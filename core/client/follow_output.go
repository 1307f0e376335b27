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
	element uint32
	first   uint32 // earlier attempts are left out
	attempt uint32 // the latest that was announced
	ends    tails
	held    *heldOutput    // nil without LastAttempt
	resumed *resumedOutput // nil without Resume
}

// newOutputReader returns the reader for the task, or for an element that is not a line.
func (s *taskStream) newOutputReader(ctx context.Context, element uint32) (*outputReader, error) {
	r := &outputReader{taskStream: s, element: element}
	listed := s.listed(element)
	if s.SkipEarlier && (element == 0 || listed.Retried) {
		record := s.record
		if record == nil || element > 0 {
			var err error
			if record, err = s.client.TakenTask(ctx, r.taskID()); err != nil {
				return nil, err
			}
		}
		r.first = lastStarted(record)
		r.attempt = r.first
	}
	isCheck := listed.Step != nil && *listed.Step == "check"
	switch {
	case s.LastAttempt, s.Resume && isCheck: // a check is repeated until it succeeds
		r.held = new(heldOutput)
	case s.Resume:
		r.resumed = new(resumedOutput)
	}
	return r, nil
}

// run reads the output to its end. It returns the record, and whether nothing was missing.
func (r *outputReader) run(ctx context.Context) (task *api.Task, whole bool, err error) {
	follow := !r.NoWait && r.kind != lineTask
	if r.held != nil {
		defer r.held.discard()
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
	if err == nil {
		err = r.finishStdout(ctx, task)
	}
	if err == nil && r.ends.missing(task) {
		err = r.reportLoss(ctx, task)
	}
	if whole = r.ends.whole(task) && (r.resumed == nil || r.resumed.isWhole()); !whole {
		r.incomplete.Store(true)
	}
	return task, whole, err
}

// reportLoss emits OutputLost. With Salvage, the tails in the record come before it.
func (r *outputReader) reportLoss(ctx context.Context, task *api.Task) (err error) {
	lost := TaskEvent{Kind: OutputLost, Element: r.element, Task: task, Reason: r.client.whyLost(ctx, task, len(r.ends.ends) == 0)}
	if r.Salvage {
		lost.Salvaged, err = r.ends.salvage(task, func(piece *api.Output) error { return r.print(ctx, piece) })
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

// take reports a piece, or keeps it back if it may not be of the last attempt.
func (r *outputReader) take(ctx context.Context, piece *api.Output) error {
	if piece.Attempt < r.first {
		return nil
	}
	r.ends.add(piece)
	if err := r.announce(ctx, piece.Attempt, nil); err != nil {
		return err
	}
	switch {
	case piece.Stream == "stderr":
	case r.held != nil:
		return r.held.add(piece)
	case r.resumed != nil:
		return r.resume(ctx, piece)
	}
	return r.print(ctx, piece)
}

func (r *outputReader) print(ctx context.Context, piece *api.Output) error {
	return r.emit(ctx, TaskEvent{Kind: Printed, Element: r.element, Output: piece})
}

// resume reports the part of a piece that continues the standard output so far.
func (r *outputReader) resume(ctx context.Context, piece *api.Output) error {
	r.resumed.begin(piece.Attempt)
	if r.resumed.differs {
		return nil
	}
	rest := *piece
	rest.Data = r.resumed.add(piece.Data)
	rest.Offset += uint64(len(piece.Data) - len(rest.Data))
	switch {
	case r.resumed.differs:
		return r.emit(ctx, TaskEvent{Kind: Diverged, Element: r.element, Attempt: piece.Attempt})
	case len(rest.Data) == 0:
		return nil
	}
	return r.print(ctx, &rest)
}

// finishStdout emits the standard output that was held back. With Resume, it instead emits Diverged if
// the last attempt printed fewer bytes than were already reported.
func (r *outputReader) finishStdout(ctx context.Context, task *api.Task) error {
	last := lastStarted(task)
	switch {
	case r.held != nil:
		return r.held.replay(last, func(piece *api.Output) error { return r.print(ctx, piece) })
	case r.resumed == nil:
		return nil
	}
	r.resumed.begin(last)
	if r.resumed.differs || r.resumed.isWhole() || r.ends.missing(task) {
		return nil
	}
	return r.emit(ctx, TaskEvent{Kind: Diverged, Element: r.element, Attempt: last})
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
