package follow

import (
	"context"
	"errors"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
)

// This file cancels what must not start after hb has stopped waiting for it.

func (r *run) isCopy() bool { return r.job != nil && r.job.Spec.Place != nil }

// giveUp cancels a copy that has not ended, because it could otherwise overwrite a later one. It also cancels a run of
// hb exec that still waits for its key when --timeout is over. It returns the error for a wait that has ended with err.
func (r *run) giveUp(ctx context.Context, id string, err error) error {
	isTimeout := errors.Is(ctx.Err(), context.DeadlineExceeded)
	hasBegun := r.record != nil && r.record.Status != api.Held
	awaitsKey := r.isExec() && r.job.Spec.Exclusive != "" && !hasBegun && isTimeout
	if err == nil || r.hasEnded || r.stoppedBy() != 0 || !r.isCopy() && !awaitsKey {
		return err
	}
	cancel := r.client.Cancel
	if awaitsKey {
		cancel = r.client.CancelQueued // it may have got the key just now
	}
	var task *api.Task
	refusal := insist(func(ctx context.Context) (err error) {
		task, err = cancel(ctx, id)
		return err
	})
	switch {
	case hasEnded(refusal):
		return core.Faultf(core.CodeTaskLost, "gave up waiting for task %s, which has ended meanwhile", id).WithHint("hb task show %s", id)
	case refusal != nil:
		return core.Faultf(core.CodeTaskLost, "gave up waiting for task %s, and cannot cancel it, so it may still start: %v", id, refusal).
			WithHint("hb task cancel %s", id)
	}
	r.record = r.settled(task)
	if r.isCopy() && r.record.All && !isRollout(r.record) {
		noteMachines(r.console, r.client, r.record)
	}
	why := "gave up waiting for task " + id
	if fault, ok := errors.AsType[*core.Fault](err); ok && !isTimeout && ctx.Err() == nil {
		why = render.Safe(fault.Message)
	}
	return core.Faultf(core.CodeTaskLost, "%s; hb has cancelled what had not started", why).WithHint("hb task show %s", id)
}

// settled returns the record of a cancelled task once it has ended, or the given one if that takes long.
func (r *run) settled(task *api.Task) *api.Task {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	ended, err := r.client.WaitTaken(ctx, task.ID)
	if err != nil {
		return task
	}
	return ended
}
