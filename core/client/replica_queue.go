package client

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"hb/core/api"
)

// queues holds the calls that wait for each of a replica's workers.
type queues struct {
	commands, reads, checkpoints chan *request

	number uint64 // of the last batch; only the worker of commands uses it
	// unknown counts the commands with an unknown outcome, and settled those of them that a
	// stored batch has followed.
	unknown, settled atomic.Uint64
}

// A request is one call of Propose, Read or Checkpoint.
type request struct {
	ctx   context.Context
	data  []byte // a command behind its length, or nil
	state atomic.Int32

	done   chan struct{} // closed when result and err are set
	result []byte
	err    error
}

// The states of a request. Only its caller withdraws it, and only while it is unsent.
const (
	requestUnsent = iota // the cluster certainly lacks its command
	requestSent
	requestWithdrawn
)

// ask passes a request to a worker, and waits for the answer.
func (r *Replica) ask(ctx context.Context, queue chan *request, data []byte) ([]byte, error) {
	q := &request{ctx: ctx, data: data, done: make(chan struct{})}
	if ctx.Err() != nil {
		return nil, ended(ctx)
	}
	select {
	case queue <- q:
	case <-ctx.Done():
		return nil, r.explain(ended(ctx))
	case <-r.ctx.Done():
		return nil, r.Err()
	}
	var err error
	select {
	case <-q.done:
		if err = q.err; err == nil || err == ErrResultLost {
			return q.result, err
		}
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		err = r.explain(ended(ctx))
	}
	if data != nil && !q.state.CompareAndSwap(requestUnsent, requestWithdrawn) {
		r.queues.unknown.Add(1)
		err = unknownOutcome(err)
	}
	return nil, err
}

func setErrors(all []*request, err error) {
	for _, q := range all {
		q.err = err
	}
}

func (r *Replica) startWorkers() {
	r.queues.commands, r.queues.reads, r.queues.checkpoints = make(chan *request), make(chan *request), make(chan *request)
	r.work(r.queues.commands, r.commit)
	r.work(r.queues.reads, func(ctx context.Context, all []*request) {
		_, err := r.catchUp(ctx)
		setErrors(all, err)
	})
	r.work(r.queues.checkpoints, func(ctx context.Context, all []*request) { setErrors(all, r.checkpoint(ctx)) })
}

// work starts a worker that calls serve for all requests that wait in a queue at once. The
// context of serve ends when all of their callers have gone.
func (r *Replica) work(queue chan *request, serve func(context.Context, []*request)) {
	r.workers.Go(func() {
		for all := r.gather(queue); all != nil; all = r.gather(queue) {
			ctx, cancel := context.WithCancel(r.ctx)
			var gone atomic.Int64
			stops := make([]func() bool, len(all))
			for i, q := range all {
				stops[i] = context.AfterFunc(q.ctx, func() {
					if gone.Add(1) == int64(len(stops)) {
						cancel()
					}
				})
			}
			slow := time.AfterFunc(retryPause, func() { r.diagnose(ctx) })
			serve(ctx, all)
			slow.Stop()
			cancel()
			for i, q := range all {
				stops[i]()
				close(q.done)
			}
		}
	})
}

// gather waits for a request, and returns it with those that wait behind it. It returns nil
// when the replica has stopped.
func (r *Replica) gather(queue chan *request) (all []*request) {
	select {
	case q := <-queue:
		all = append(all, q)
	case <-r.ctx.Done():
		return nil
	}
	runtime.Gosched() // the callers that were just answered may be about to ask again
	for size := len(all[0].data); size < MaxCommandBytes; {
		select {
		case q := <-queue:
			all, size = append(all, q), size+len(q.data)
		default:
			return all
		}
	}
	return all
}

// reach calls ask until it succeeds, and waits until the replica has applied the position in the
// answer. It asks again if retry approves of an error, or if the replica turns to another history.
func (r *Replica) reach(ctx context.Context, ask func() (*api.StateMachine, error), retry func(error) bool) (*api.StateMachine, error) {
	for ctx.Err() == nil {
		before := r.progress()
		m, err := ask()
		r.observe(ctx, m, err)
		if err != nil && ctx.Err() == nil && !retry(err) {
			return nil, err
		}
		if err != nil {
			sleep(ctx, retryPause)
		}
		for err == nil && ctx.Err() == nil {
			at := r.progress()
			if at.history == m.History && at.position >= m.Position {
				return m, nil
			}
			if at.histories != before.histories {
				break
			}
			select {
			case <-at.changed:
			case <-ctx.Done():
			}
		}
	}
	return nil, context.Cause(ctx)
}

// catchUp waits until the replica has all commands that were acknowledged before the call.
func (r *Replica) catchUp(ctx context.Context) (*api.StateMachine, error) {
	return r.reach(ctx, func() (*api.StateMachine, error) { return r.describe(ctx) }, transient)
}
