package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/api"
)

const (
	// maxCheckpointBytes is the cluster's limit, and partBytes how much of it one request has. With
	// the rest of its log entry, a part just fills 128 KiB of a node's memory.
	maxCheckpointBytes, partBytes = 16 << 20, 127 << 10
	// checkpointWait is how long Propose and Close wait for a checkpoint. It outlasts the time
	// for which the cluster waits for the rest of another replica's.
	checkpointWait = 10 * time.Second
	// The pause after a checkpoint has failed doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = time.Second, time.Minute
)

// upkeep is the state of the checkpoints that a replica stores by itself.
type upkeep struct {
	overdue atomic.Bool // the first Propose waits for one

	mu      sync.Mutex
	running chan struct{} // closed when the one in the background has ended; nil: there is none

	// Only the worker of checkpoints uses these.
	retry   *time.Timer
	backoff time.Duration
}

func (u *upkeep) stopRetries() {
	if u.retry != nil {
		u.retry.Stop()
	}
}

// isOverdue reports whether the writer who was asked for a checkpoint has not stored it. The
// cluster asks after at most twice the size of the last one, taken within these bounds.
func isOverdue(m *api.StateMachine) bool {
	return m.CheckpointFailed || m.CommandBytes > min(max(m.CheckpointBytes, 128<<10), 4<<20)*9/4
}

// Checkpoint stores a snapshot, and returns once the cluster has dropped the commands that were
// acknowledged before the call. A Replica does this by itself when it is due.
func (r *Replica) Checkpoint(ctx context.Context) error {
	_, err := r.ask(ctx, r.queues.checkpoints, nil)
	return err
}

// startCheckpoint starts a checkpoint in the background, unless one is under way.
func (r *Replica) startCheckpoint() {
	u := &r.upkeep
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.running != nil {
		return
	}
	u.running = make(chan struct{})
	go func() {
		_ = r.Checkpoint(r.ctx) // the worker reports a failure
		u.mu.Lock()
		defer u.mu.Unlock()
		close(u.running)
		u.running = nil
	}()
}

// awaitCheckpoint waits for the checkpoint in the background, but not during an outage, and for
// at most half of the time that ctx has left.
func (r *Replica) awaitCheckpoint(ctx context.Context) {
	r.upkeep.mu.Lock()
	running, limit := r.upkeep.running, checkpointWait
	r.upkeep.mu.Unlock()
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for running != nil && ctx.Err() == nil && r.health.outage.Load() == nil {
		select {
		case <-running:
			return
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
	}
}

// checkpoint returns once the cluster has a checkpoint, from this replica or another, that
// includes all commands that were acknowledged before the call.
func (r *Replica) checkpoint(ctx context.Context) error {
	m, err := r.catchUp(ctx)
	for first := m; err == nil && m.History == first.History && m.Checkpoint < first.Position; m, err = r.catchUp(ctx) {
		part, whole, err := r.snapshot()
		if err == nil {
			if err = r.upload(ctx, part, whole); ctx.Err() != nil || errors.Is(err, ErrConflict) || isOutage(err) {
				sleep(ctx, retryPause)
				continue
			}
		}
		if err == nil {
			r.upkeep.stopRetries()
			r.upkeep.backoff = 0
		} else if r.Err() == nil && !errors.Is(err, ErrDenied) {
			r.checkpointFailed(m, err)
		}
		return err
	}
	return err
}

// checkpointFailed tells the operator and the program, and arranges for another try.
func (r *Replica) checkpointFailed(m *api.StateMachine, err error) {
	if !m.CheckpointFailed {
		r.report(r.ctx, api.ReplicaFailure{Text: cmp.Or(err.Error(), "Snapshot failed")})
	}
	r.warn("checkpoint", fmt.Errorf("cannot store a checkpoint, so commands will be refused once they take 16 MiB: %w", err))
	u := &r.upkeep
	u.stopRetries()
	u.backoff = min(max(2*u.backoff, minBackoff), maxBackoff)
	u.retry = time.AfterFunc(u.backoff, r.startCheckpoint)
}

// upload sends a checkpoint. After an error, part is the one that has failed.
func (r *Replica) upload(ctx context.Context, part *api.CheckpointPart, whole []byte) error {
	for part.Offset = 0; part.Offset < part.Size; part.Offset += partBytes {
		part.Data = whole[part.Offset:min(part.Offset+partBytes, part.Size)]
		if _, err := post[api.StateMachine](ctx, r.client, stateMachinePath(r.name, "/checkpoint"), part); err != nil {
			return err
		}
	}
	return nil
}

// snapshot returns a checkpoint of the present state, and its first part without data.
func (r *Replica) snapshot() (*api.CheckpointPart, []byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.Err(); err != nil { // a Restore may have failed halfway
		return nil, nil, err
	}
	return r.snapshotLocked()
}

func (r *Replica) snapshotLocked() (*api.CheckpointPart, []byte, error) {
	state, err := r.machine.Snapshot()
	if err != nil {
		return nil, nil, err
	}
	if len(state) >= maxCheckpointBytes {
		return nil, nil, core.Faultf(core.CodeBadInput, "the checkpoint has %d bytes: at most %d are allowed", len(state)+1, maxCheckpointBytes)
	}
	line, err := json.Marshal(r.results.recent)
	if len(line)+len(state) >= maxCheckpointBytes {
		line = nil
	}
	whole := append(append(line, '\n'), state...)
	return &api.CheckpointPart{
		Writer: r.writer, History: r.at.history, Position: r.at.position, Size: uint64(len(whole)), Version: max(r.options.Writes, r.at.version),
	}, whole, err
}

// RewriteStateMachine changes a state without a command, and so works when there is no room for
// one. It brings m, which must be in its initial state, up to date, calls edit to change m, and
// stores the snapshot of m, which all replicas then restore. m is no replica afterwards.
//
// The change is atomic. If a command was stored meanwhile, nothing changes, and the error matches
// ErrConflict. After ErrUnknownOutcome the change is made once or never.
func (c *Client) RewriteStateMachine(ctx context.Context, name string, m StateMachine, o ReplicaOptions, edit func() error) error {
	r, err := c.replicate(ctx, name, m, o, true)
	if err != nil {
		return err
	}
	_ = r.Close()
	if r.at.failed != nil {
		return r.at.failed
	}
	if r.at.history == 0 {
		return core.Faultf(core.CodeUnheard, "there is no state machine %s", name)
	}
	if err := edit(); err != nil {
		return err
	}
	part, whole, err := r.snapshotLocked() // no worker is left
	if err != nil {
		return err
	}
	for part.Rewrite = true; ; sleep(ctx, retryPause) {
		err := r.upload(ctx, part, whole)
		if err != nil && part.Offset+partBytes >= part.Size && mayBeStored(ctx, err) {
			return unknownOutcome(err)
		} else if !errors.Is(err, ErrConflict) {
			return err
		}
		// If nothing has changed, only another upload was in the way.
		if now, failed := r.describe(ctx); failed != nil || now.History != part.History || now.Position != part.Position {
			return err
		}
	}
}
