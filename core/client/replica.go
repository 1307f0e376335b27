package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"sync"

	"hb/core"
	"hb/core/api"
)

// A StateMachine is a program's own state, which [Client.Replicate] keeps the same on all
// members. Its methods are called one at a time, and must not call those of the Replica.
type StateMachine interface {
	// Apply carries out a command, and returns the result for its proposer. The new state and the
	// result must depend only on the old state and the command. Apply may keep the command.
	Apply(command []byte) (result []byte)
	// Snapshot returns the whole state, in less than 16 MiB.
	Snapshot() ([]byte, error)
	// Restore replaces the whole state with a snapshot. An error stops the replica.
	Restore(snapshot []byte) error
}

// ErrClosed is the error of a Replica after Close.
var ErrClosed = errors.New("the replica is closed")

// ReplicaOptions are the options of [Client.ReplicateWith].
type ReplicaOptions struct {
	// Reads is the highest version of commands and snapshots that the program understands. The
	// replica stops with a [VersionError] before it applies a higher one.
	Reads uint32
	// Writes is the version of the commands that it proposes, at most Reads. Its checkpoints get
	// that version or the highest that it has applied. Raise Writes only when all replicas read it.
	Writes uint32
	// Warn is called when a checkpoint fails, a limit is near or a replica has stopped, and then
	// at most once a minute for each. It must not block or call the Replica. If it is nil, the
	// standard logger gets the warnings.
	Warn func(error)
}

// A VersionError stops a replica that meets a newer command or checkpoint than it reads.
type VersionError struct {
	Name           string // of the state machine
	Version, Reads uint32
}

// Error names both versions.
func (e *VersionError) Error() string {
	return fmt.Sprintf("%s has data of version %d, but this program reads only up to %d", e.Name, e.Version, e.Reads)
}

// A Replica applies the commands of one name to a StateMachine: each exactly once, and in the
// same order as all other replicas. It is safe for concurrent use. It stores checkpoints by
// itself, and continues over restarts of its node and times without a quorum.
type Replica struct {
	client  *Client
	name    string
	options ReplicaOptions
	writer  uint64 // tells this replica's batches from all others
	initial []byte // the snapshot of the state before any command

	ctx     context.Context // ends when the replica stops
	stop    context.CancelCauseFunc
	workers sync.WaitGroup
	queues  queues
	health  replicaHealth
	upkeep  upkeep

	mu      sync.RWMutex // guards the fields below
	machine StateMachine
	at      progress
	results results
}

// progress is how far a replica has applied.
type progress struct {
	history, position uint64
	version           uint32        // the highest in the state
	failed            error         // why the state is unusable, even if Close has stopped the replica first
	histories         int           // how often history has changed
	rewinds           int           // how often that replaced a state that had commands
	changed           chan struct{} // closed at the next change
}

// Replicate makes m a replica of the state machine with this name, which is like the key of a
// value. It returns once m is up to date, and never during a call of m; after that, ctx no longer matters. m must be in the
// initial state that all replicas begin with, and from now on only Read may access it.
func (c *Client) Replicate(ctx context.Context, name string, m StateMachine) (*Replica, error) {
	return c.ReplicateWith(ctx, name, m, ReplicaOptions{})
}

// ReplicateWith is like Replicate, which reads and writes version 0.
func (c *Client) ReplicateWith(ctx context.Context, name string, m StateMachine, o ReplicaOptions) (*Replica, error) {
	return c.replicate(ctx, name, m, o, false)
}

func (c *Client) replicate(ctx context.Context, name string, m StateMachine, o ReplicaOptions, oneOff bool) (*Replica, error) {
	if o.Writes > o.Reads {
		return nil, core.Faultf(core.CodeUsage, "a replica that writes version %d must read it, but Reads is %d", o.Writes, o.Reads)
	}
	initial, err := m.Snapshot()
	if err != nil {
		return nil, err
	}
	r := &Replica{client: c, name: name, options: o, writer: rand.Uint64() | 1, initial: bytes.Clone(initial), machine: m}
	found, err := outlast(ctx, c, func() (*api.StateMachine, error) { return r.describe(ctx) })
	if err != nil {
		return nil, err
	}
	r.upkeep.overdue.Store(isOverdue(found))
	r.health.oneOff, r.at.changed = oneOff, make(chan struct{})
	r.ctx, r.stop = context.WithCancelCause(context.WithoutCancel(ctx))
	r.workers.Go(func() { r.stop(r.follow()) })
	r.startWorkers()
	if err := r.Read(ctx, func() {}); err != nil {
		_ = r.Close() // it never fails
		return nil, err
	}
	if found.ReplicaStopped {
		r.report(ctx, api.ReplicaFailure{})
	}
	r.health.started.Store(true)
	return r, nil
}

// Close stops the replica. The cluster keeps its state. Close first finishes a checkpoint that
// is under way, for at most ten seconds, and waits for a running method of the StateMachine.
func (r *Replica) Close() error {
	r.awaitCheckpoint(context.Background())
	r.stop(ErrClosed)
	r.workers.Wait()
	r.upkeep.stopRetries()
	return nil
}

// Done returns a channel that is closed when the replica has stopped.
func (r *Replica) Done() <-chan struct{} { return r.ctx.Done() }

// Err returns nil while the replica runs, and then why it has stopped, such as ErrClosed, a
// [VersionError] or the error of Restore.
func (r *Replica) Err() error { return context.Cause(r.ctx) }

// Read calls f once the state includes every command that was acknowledged before, on any
// member. An earlier command of this replica with an unknown outcome is in that state, or will
// never be applied. The state does not change while f runs. f must not change it either, nor call
// the Replica. Read waits for a quorum until ctx ends.
func (r *Replica) Read(ctx context.Context, f func()) error {
	queue := r.queues.reads
	if r.queues.unknown.Load() > r.queues.settled.Load() {
		queue = r.queues.commands // the next batch, even an empty one, shuts out all earlier ones
	}
	if _, err := r.ask(ctx, queue, nil); err != nil {
		return err
	}
	return r.ReadStale(f)
}

// ReadStale is like Read, but waits for no quorum: f sees whatever this replica has applied.
func (r *Replica) ReadStale(f func()) error {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if err := context.Cause(r.ctx); err != nil {
		return err
	}
	f()
	return nil
}

// Rewinds returns how often the replica has replaced its state with one that may lack
// acknowledged commands, because the cluster was restored or recovered, or the state machine
// was deleted.
func (r *Replica) Rewinds() int { return r.progress().rewinds }

func (r *Replica) progress() progress {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.at
}

// StateMachines describes the state machines of some names, or all. A quorum confirms the answer.
func (c *Client) StateMachines(ctx context.Context, names ...string) (*api.StateMachines, error) {
	return get[api.StateMachines](ctx, c, "/v1/state-machines?"+url.Values{"name": names}.Encode())
}

// DeleteStateMachine deletes the commands and the checkpoint of a state machine. Its running
// replicas return to their initial state.
func (c *Client) DeleteStateMachine(ctx context.Context, name string) error {
	_, err := post[api.StateMachine](ctx, c, stateMachinePath(name, "/delete"), nil)
	return err
}

func stateMachinePath(name, rest string) string { return "/v1/state-machines/" + segment(name) + rest }

// describe returns the current position of the state machine.
func (r *Replica) describe(ctx context.Context) (*api.StateMachine, error) {
	list, err := r.client.StateMachines(ctx, r.name)
	if err != nil {
		return nil, err
	}
	if len(list.StateMachines) != 1 {
		return nil, core.Faultf(core.CodeInternal, "the node does not describe the state machine %s", r.name)
	}
	return &list.StateMachines[0], nil
}

// transient reports whether a request that has failed with err may succeed when it is repeated.
func transient(err error) bool { return IsTemporary(err) || errors.Is(err, ErrTimeout) }

// follow applies what the cluster stores, until that fails for good.
func (r *Replica) follow() error {
	for {
		at := r.progress()
		query := fmt.Sprintf("/batches?history=%d&after=%d&reads=%d", at.history, at.position, ^uint32(0)) // apply checks versions
		page, err := get[api.Batches](r.ctx, r.client, stateMachinePath(r.name, query))
		if err == nil {
			r.apply(page)
		} else if !transient(err) || !sleep(r.ctx, retryPause) {
			return err
		}
	}
}

// apply carries out a page, or stops the replica before anyone reads a state that is half restored.
func (r *Replica) apply(page *api.Batches) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if page.Reset {
		if err := r.reset(page); err != nil {
			r.fail(err)
			return
		}
	}
	for _, b := range page.Batches {
		if b.Version > r.options.Reads {
			r.fail(&VersionError{r.name, b.Version, r.options.Reads})
			return
		}
		done := batchResults{Writer: b.Writer, Number: b.Number}
		for data := b.Data; len(data) > 0; {
			size, n := binary.Uvarint(data)
			if n <= 0 || size > uint64(len(data)-n) { // not from this library: the rest is one command
				size, n = uint64(len(data)), 0
			}
			end := n + int(size)
			done.Results, data = append(done.Results, bytes.Clone(r.machine.Apply(data[n:end:end]))), data[end:]
		}
		r.results.add(done, r.writer)
		r.at.position, r.at.version = b.Position, max(r.at.version, b.Version)
	}
	close(r.at.changed)
	r.at.changed = make(chan struct{})
}

// reset replaces the state with the checkpoint of a page. A checkpoint is a line of JSON with
// the recent results, which may be empty, and then the snapshot.
func (r *Replica) reset(page *api.Batches) error {
	if page.Version > r.options.Reads {
		return &VersionError{r.name, page.Version, r.options.Reads}
	}
	line, snapshot, _ := bytes.Cut(page.Checkpoint, []byte("\n"))
	var recent []batchResults
	if len(line) > 0 {
		if err := json.Unmarshal(line, &recent); err != nil {
			return core.Faultf(core.CodeBadInput, "the checkpoint of %s was not made by this library: %v", r.name, err)
		}
	}
	if page.Position == 0 {
		snapshot = bytes.Clone(r.initial)
	}
	if page.Position != 0 || r.at.position != 0 {
		if err := r.machine.Restore(snapshot); err != nil {
			return err
		}
	}
	if page.History != r.at.history || page.Position < r.at.position {
		r.at.histories++
		if r.at.position != 0 {
			r.at.rewinds++
		}
		r.results = results{}
	}
	for _, b := range recent {
		r.results.add(b, r.writer)
	}
	r.at.history, r.at.position, r.at.version = page.History, page.Position, page.Version
	return nil
}

// maxResultsBytes bounds the results that are kept for other replicas.
const maxResultsBytes = 1 << 20

// results holds the results of the last batch of each recent writer. They go into checkpoints,
// where a writer finds its own if it has missed its batch (Ongaro 2014, section 6.3).
type results struct {
	recent []batchResults // oldest first
	bytes  int            // of recent
	own    batchResults
}

type batchResults struct {
	Writer, Number uint64
	Results        [][]byte
}

// size returns at least the length of b in JSON. Its constant also bounds how many are kept.
func (b batchResults) size() int {
	size := 1024
	for _, result := range b.Results {
		size += len(result)*4/3 + 8
	}
	return size
}

func (s *results) add(b batchResults, self uint64) {
	if b.Writer == self {
		s.own = b
	}
	if b.size() > maxResultsBytes {
		return
	}
	drop := func(i int) {
		s.bytes -= s.recent[i].size()
		s.recent = slices.Delete(s.recent, i, i+1)
	}
	if i := slices.IndexFunc(s.recent, func(old batchResults) bool { return old.Writer == b.Writer }); i >= 0 {
		drop(i)
	}
	for s.recent, s.bytes = append(s.recent, b), s.bytes+b.size(); s.bytes > maxResultsBytes; {
		drop(0)
	}
}
