package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"hb/core"
	"hb/core/api"
)

// MaxCommandBytes is the size limit of a command of a StateMachine.
const MaxCommandBytes = 64 << 10

// ErrResultLost reports that a command was applied, but that its replica has caught up from a
// checkpoint which does not have the result.
var ErrResultLost = errors.New("the command was applied, but its result is lost")

// Propose has all replicas apply a command, and returns the result once this one has. It tries
// until ctx ends. Concurrent calls share one entry of the log.
//
// After an error that matches ErrUnknownOutcome, the command is applied once or never, and not
// after a later Read or command of this replica: so look with Read, and repeat it if it is missing.
// After ErrResultLost it was applied, and after any other error it never is. When ctx ends, the
// error also matches ErrNoNode or ErrNoQuorum if that is why. ErrBusy says that the cluster has no
// room for the command, even after a checkpoint.
func (r *Replica) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if len(command) > MaxCommandBytes {
		return nil, core.Faultf(core.CodeBadInput, "the command has %d bytes: at most %d are allowed", len(command), MaxCommandBytes)
	}
	if r.upkeep.overdue.Swap(false) { // this program may not live long enough for one in the background
		r.startCheckpoint()
		r.awaitCheckpoint(ctx)
	}
	return r.ask(ctx, r.queues.commands, append(binary.AppendUvarint(nil, uint64(len(command))), command...))
}

// An unsettled error leaves open whether a change was applied. It is not temporary, whatever its
// cause: a caller that simply repeats the change may apply it twice.
type unsettled struct{ error }

// Unwrap returns the cause and ErrUnknownOutcome.
func (u unsettled) Unwrap() error { return u.error }

func unknownOutcome(err error) error {
	return unsettled{fmt.Errorf("%w; %w", err, core.Faultf(core.CodeNo, "the command may or may not be applied").WithCause(core.CauseUnknownOutcome))}
}

// mayBeStored reports whether a change that ended with err may be in the log.
func mayBeStored(ctx context.Context, err error) bool {
	return err == nil || ctx.Err() != nil || isLost(err) || isCode(err, core.CodeTimeout, core.CodeInternal)
}

func isOutage(err error) bool {
	return isCode(err, core.CodeNoNode, core.CodeNoQuorum, core.CodeTimeout)
}

// commit stores the commands of some requests as one batch, and gives each its result or error.
func (r *Replica) commit(ctx context.Context, all []*request) {
	b := r.newBatch(all)
	err := b.commit(ctx)
	for tried := ^uint64(0); errors.Is(err, ErrBusy) && tried != r.progress().position; {
		// Make room, and try again for as long as other writers take it.
		tried = r.progress().position
		if failed := r.Checkpoint(ctx); failed != nil {
			err = fmt.Errorf("%w; the checkpoint failed: %w", err, failed)
			break
		}
		err = b.commit(ctx)
	}
	setErrors(all, err)
	if errors.Is(err, ErrBusy) && !b.stored && len(all) > 1 {
		for i, q := range all { // a small command may still fit by itself
			if alone := r.newBatch(all[i : i+1]).commit(ctx); !errors.Is(alone, ErrBusy) {
				q.err = alone
			}
		}
	}
	for _, q := range all {
		if q.data == nil && q.err == ErrResultLost {
			q.err = nil // a Read has none
		}
	}
}

// A batch is the commands of some requests on their way to the log.
type batch struct {
	replica  *Replica
	requests []*request
	commands []*request // those in body
	body     api.NewBatch
	stored   bool   // the cluster may have body, which therefore must not change
	settles  uint64 // queues.unknown when it was made
}

func (r *Replica) newBatch(all []*request) *batch {
	r.queues.number++
	return &batch{replica: r, requests: all, body: api.NewBatch{Writer: r.writer, Number: r.queues.number}, settles: r.queues.unknown.Load()}
}

// commit sends the batch until it is applied or refused, and hands out the results.
func (b *batch) commit(ctx context.Context) error {
	r := b.replica
	retry := func(err error) bool { return isOutage(err) || !b.stored && errors.Is(err, ErrConflict) }
	m, err := r.reach(ctx, func() (*api.StateMachine, error) { return b.send(ctx) }, retry)
	if err == nil {
		r.queues.settled.Store(b.settles)
		if m.CheckpointDue {
			r.startCheckpoint()
		}
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	own := r.results.own
	if own.Number != b.body.Number || len(own.Results) != len(b.commands) {
		return cmp.Or(err, ErrResultLost)
	}
	for i, q := range b.commands { // also if the replica has stopped right behind the batch
		q.result = bytes.Clone(own.Results[i])
	}
	return nil
}

// send sends the batch once, without the commands whose callers have gone before it could be stored.
func (b *batch) send(ctx context.Context) (*api.StateMachine, error) {
	r := b.replica
	if !b.stored {
		if r.health.outage.Load() != nil { // commands that wait here keep a known outcome
			if _, err := r.describe(ctx); err != nil {
				return nil, err
			}
		}
		b.commands, b.body.Data, b.body.Version, b.body.Seen = nil, nil, 0, r.progress().position
		for _, q := range b.requests {
			if q.data != nil && q.ctx.Err() == nil && q.state.CompareAndSwap(requestUnsent, requestSent) {
				b.commands, b.body.Data, b.body.Version = append(b.commands, q), append(b.body.Data, q.data...), r.options.Writes
			}
		}
	}
	m, err := post[api.StateMachine](ctx, r.client, stateMachinePath(r.name, "/batches"), &b.body)
	if b.stored = b.stored || mayBeStored(ctx, err); !b.stored {
		for _, q := range b.commands {
			q.state.Store(requestUnsent)
		}
	}
	return m, err
}
