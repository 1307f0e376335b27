package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"hb/core/api"
)

// ErrSilent ends the events of a task after FollowOptions.GiveUpAfter has left out some elements. The
// events of all others have been reported by then.
var ErrSilent = errors.New("a machine of the task is silent")

// silencePoll is how often the machines of a task are checked.
const silencePoll = time.Second

// watchSilence returns a context for each element of a task. It ends with the cause ErrSilent once the
// element's machine has been silent for GiveUpAfter. The context for the whole task ends when all have
// been. The caller must call stop.
func (s *taskStream) watchSilence(ctx context.Context, task *api.Task) (whole context.Context, each []context.Context, stop func()) {
	each = slices.Repeat([]context.Context{ctx}, len(task.Elements))
	if s.GiveUpAfter <= 0 {
		return ctx, each, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	giveUp := make([]context.CancelCauseFunc, len(each))
	for i := range each {
		each[i], giveUp[i] = context.WithCancelCause(ctx)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		silent := make([]time.Duration, len(each))
		for last := time.Now(); sleep(ctx, silencePoll); last = time.Now() {
			answering := s.answering(ctx)
			passed := min(time.Since(last), silencePoll+queryTimeout) // this process may have been suspended
			for i, e := range task.Elements {
				silent[i] += passed
				if e.Node == nil || answering[*e.Node] {
					silent[i] = 0
				}
				if silent[i] >= s.GiveUpAfter {
					giveUp[i](ErrSilent)
				}
			}
			if len(silent) > 0 && slices.Min(silent) >= s.GiveUpAfter {
				cancel(ErrSilent)
			}
		}
	}()
	return ctx, each, func() {
		cancel(nil)
		<-done
	}
}

// orSilent returns ErrSilent in the place of an error that watchSilence has caused through ctx.
func orSilent(ctx context.Context, err error) error {
	if err != nil && errors.Is(context.Cause(ctx), ErrSilent) {
		return ErrSilent
	}
	return err
}

// answering returns the names of the machines that can report a result. None can while this node is
// away, or has no leader.
func (s *taskStream) answering(ctx context.Context) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout/2)
	defer cancel()
	_, err := s.client.Leader(ctx, false)
	if err != nil {
		return nil
	}
	members, err := s.client.Members(ctx)
	if err != nil {
		return nil
	}
	names := map[string]bool{}
	for _, m := range members.All() {
		if m.Status == "alive" && m.Agreed != nil && *m.Agreed == "up" {
			names[m.Name] = true
		}
	}
	return names
}
