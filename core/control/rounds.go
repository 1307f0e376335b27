package control

import (
	"context"
	"sync/atomic"
)

// rounds lets concurrent callers share a costly result. One round runs at a time, and a caller gets the
// result of a round that began after its call, so nobody sees older facts than it would have seen alone.
type rounds struct {
	begun atomic.Uint64
	turn  semaphore // guards the rest

	last   uint64 // the number of the round that has produced result
	result any
}

func newRounds() *rounds { return &rounds{turn: newSemaphore()} }

// do returns the result of compute, or that of another caller's compute. Errors are not shared.
func (r *rounds) do(ctx context.Context, compute func() (any, error)) (any, error) {
	before := r.begun.Load()
	if !r.turn.acquire(ctx) {
		return nil, ctx.Err()
	}
	defer r.turn.release()
	if r.last > before {
		return r.result, nil
	}
	number := r.begun.Add(1)
	result, err := compute()
	if err == nil && ctx.Err() == nil { // a caller that hangs up cuts its round short
		r.last = number
		r.result = result
	}
	return result, err
}
