package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"

	"hb/core"
	"hb/core/api"
)

const (
	// MaxCommandBytes is the size limit of a command of a StateMachine.
	MaxCommandBytes = 64 << 10
	// maxCheckpointBytes is the cluster's limit, and partBytes how much of it one request has.
	maxCheckpointBytes, partBytes = 16 << 20, 128 << 10
)

// ErrResultLost reports that a command was applied, but that its replica has caught up from a
// checkpoint which does not have the result.
var ErrResultLost = errors.New("the command was applied, but its result is lost")

// Propose has all replicas apply a command, and returns the result once this one has. It tries
// until ctx ends. Concurrent calls share one entry of the log.
//
// After an error that matches ErrUnknownOutcome, the command is applied once or never, and not
// after a later command of this replica. After ErrResultLost it was applied, and after any other
// error it never is. ErrBusy says that the cluster has no room for it, even after a checkpoint,
// or that a member still runs an hb older than 0.4.
func (r *Replica) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if len(command) > MaxCommandBytes {
		return nil, core.Faultf(core.CodeBadInput, "the command has %d bytes: at most %d are allowed", len(command), MaxCommandBytes)
	}
	return r.ask(ctx, r.queues.commands, append(binary.AppendUvarint(nil, uint64(len(command))), command...))
}

// Checkpoint stores a snapshot, and returns once the cluster has dropped the commands that were
// acknowledged before the call. A Replica does this by itself when it is due.
func (r *Replica) Checkpoint(ctx context.Context) error {
	_, err := r.ask(ctx, r.queues.checkpoints, nil)
	return err
}

// queues holds the calls that wait for each of a replica's workers.
type queues struct {
	commands, reads, checkpoints chan *request
}

// A request is one call of Propose, Read or Checkpoint.
type request struct {
	ctx    context.Context
	data   []byte // a command behind its length
	result []byte
	done   chan error
}

// ask passes a request to a worker, and waits for the answer.
func (r *Replica) ask(ctx context.Context, queue chan *request, data []byte) ([]byte, error) {
	q := &request{ctx: ctx, data: data, done: make(chan error, 1)}
	if ctx.Err() != nil {
		return nil, ended(ctx)
	}
	select {
	case queue <- q:
	case <-ctx.Done():
		return nil, ended(ctx)
	case <-r.ctx.Done():
		return nil, context.Cause(r.ctx)
	}
	select {
	case err := <-q.done:
		if err == nil || ctx.Err() == nil {
			return q.result, err
		}
	case <-ctx.Done():
	}
	if data != nil {
		return nil, unknownOutcome(ended(ctx))
	}
	return nil, ended(ctx)
}

func unknownOutcome(err error) error {
	return fmt.Errorf("%w; %w", err, core.Faultf(core.CodeNo, "the command may or may not be applied").WithCause(core.CauseUnknownOutcome))
}

func (r *Replica) startWorkers() {
	r.queues = queues{make(chan *request), make(chan *request), make(chan *request)}
	var number uint64
	r.work(r.queues.commands, func(ctx context.Context, all []*request) error {
		number++
		return r.commit(ctx, number, all)
	})
	r.work(r.queues.reads, func(ctx context.Context, _ []*request) error {
		_, err := r.catchUp(ctx)
		return err
	})
	r.work(r.queues.checkpoints, func(ctx context.Context, _ []*request) error { return r.checkpoint(ctx) })
}

// work starts a worker that calls serve for all requests that wait in a queue at once. The
// context of serve ends when all of their callers have gone.
func (r *Replica) work(queue chan *request, serve func(context.Context, []*request) error) {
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
			err := serve(ctx, all)
			cancel()
			for i, q := range all {
				stops[i]()
				q.done <- err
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

// commit stores the commands of some requests as one batch, and gives each its result.
func (r *Replica) commit(ctx context.Context, number uint64, all []*request) error {
	b := &api.NewBatch{Writer: r.writer, Number: number}
	for _, q := range all {
		b.Data = append(b.Data, q.data...)
	}
	stored := false // the cluster may have the batch
	send := func() (*api.StateMachine, error) {
		if !stored {
			b.Seen = r.progress().position
		}
		m, err := post[api.StateMachine](ctx, r.client, stateMachinePath(r.name, "/batches"), b)
		stored = stored || err == nil || ctx.Err() != nil || isLost(err) || isCode(err, core.CodeTimeout, core.CodeInternal)
		return m, err
	}
	retry := func(err error) bool {
		return isCode(err, core.CodeNoNode, core.CodeNoQuorum, core.CodeTimeout) || !stored && errors.Is(err, ErrConflict)
	}
	m, err := r.reach(ctx, send, retry)
	for tried := ^uint64(0); errors.Is(err, ErrBusy) && tried != r.progress().position; {
		// Make room, and try again for as long as other writers take it.
		tried = r.progress().position
		if failed := r.Checkpoint(ctx); failed != nil {
			err = fmt.Errorf("%w; the checkpoint failed: %w", err, failed)
			break
		}
		m, err = r.reach(ctx, send, retry)
	}
	if err != nil && stored {
		return unknownOutcome(err)
	} else if err != nil {
		return err
	}
	if m.CheckpointDue {
		select { // if this one fails, the next is due an interval later, or when there is no room
		case r.queues.checkpoints <- &request{ctx: r.ctx, done: make(chan error, 1)}:
		default:
		}
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	own := r.results.own
	if own.Number != number || len(own.Results) != len(all) {
		return ErrResultLost
	}
	for i, q := range all {
		q.result = bytes.Clone(own.Results[i])
	}
	return nil
}

// checkpoint returns once the cluster has a checkpoint, from this replica or another, that
// includes all commands that were acknowledged before the call.
func (r *Replica) checkpoint(ctx context.Context) error {
	m, err := r.catchUp(ctx)
	for first := m; err == nil && m.History == first.History && m.Checkpoint < first.Position; m, err = r.catchUp(ctx) {
		part, whole, err := r.snapshot()
		if err != nil {
			return err
		}
		for ; err == nil && part.Offset < part.Size; part.Offset += partBytes {
			part.Data = whole[part.Offset:min(part.Offset+partBytes, part.Size)]
			_, err = post[api.StateMachine](ctx, r.client, stateMachinePath(r.name, "/checkpoint"), part)
		}
		if ctx.Err() == nil && !errors.Is(err, ErrConflict) && !isCode(err, core.CodeNoNode, core.CodeNoQuorum, core.CodeTimeout) {
			return err
		}
		sleep(ctx, retryPause)
	}
	return err
}

// snapshot returns a checkpoint of the present state, and its first part without data.
func (r *Replica) snapshot() (*api.CheckpointPart, []byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := context.Cause(r.ctx); err != nil { // a Restore may have failed halfway
		return nil, nil, err
	}
	state, err := r.machine.Snapshot()
	if err != nil {
		return nil, nil, err
	}
	line, err := json.Marshal(r.results.recent)
	if len(line)+len(state) >= maxCheckpointBytes {
		line = nil
	}
	whole := append(append(line, '\n'), state...)
	return &api.CheckpointPart{Writer: r.writer, History: r.at.history, Position: r.at.position, Size: uint64(len(whole))}, whole, err
}
