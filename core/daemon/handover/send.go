package handover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/daemon/taskfiles"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

const (
	// maxUploads is how many archives a machine sends at a time.
	maxUploads = 8
	// maxAsked is how many members are asked to take an archive.
	maxAsked = 5
	// maxBroken is how many uploads of one archive may break off after they have made progress.
	// Each starts from the beginning.
	maxBroken = 5
)

// A sender is the state of this machine's hand-overs.
type sender struct {
	slots    chan struct{}
	affinity uint64                    // ranks the members that a worker sends to
	progress atomic.Pointer[time.Time] // the last of any upload

	mu       sync.Mutex
	running  map[core.Fence]context.CancelFunc
	uncopied map[core.Fence]bool // the attempts whose hand-over has failed, on a worker
	loaded   bool                // uncopied has those of earlier runs, too
}

func newSender() sender {
	return sender{
		slots: make(chan struct{}, maxUploads), affinity: rand.Uint64(),
		running: map[core.Fence]context.CancelFunc{}, uncopied: map[core.Fence]bool{},
	}
}

// Send begins to hand over the results of an attempt, and tells the node the outcome.
func (s *Service) Send(g *wire.Grant) {
	fence := core.Fence(g.Fence)
	ctx, cancel := context.WithCancel(s.env.Context)
	s.sender.mu.Lock()
	s.sender.running[fence] = cancel
	s.sender.mu.Unlock()
	s.env.Go(func() {
		defer cancel()
		sent := node.ResultsSent{Fence: fence}
		copies, err := s.handOver(ctx, g)
		sent.Copies = copies
		if err != nil {
			sent.Why = err.Error()
		}
		aborted := s.finish(fence, err != nil && s.env.Context.Err() == nil && !s.strand(fence, copies, err))
		if !aborted && s.env.Context.Err() == nil { // otherwise the next run of the node sends them
			s.env.Tell(sent)
		}
	})
}

// Abort gives up the hand-over of an attempt.
func (s *Service) Abort(fence core.Fence) {
	s.sender.mu.Lock()
	defer s.sender.mu.Unlock()
	if cancel := s.sender.running[fence]; cancel != nil {
		cancel()
	}
	delete(s.sender.running, fence)
	if s.worker {
		s.sender.uncopied[fence] = true
		s.env.Go(func() { s.markUncopied(fence) })
	}
}

// finish forgets a hand-over that has ended, and reports whether it had been aborted.
func (s *Service) finish(fence core.Fence, failed bool) (aborted bool) {
	s.sender.mu.Lock()
	_, running := s.sender.running[fence]
	delete(s.sender.running, fence)
	failed = failed && running && s.worker
	if failed {
		s.sender.uncopied[fence] = true
	}
	s.sender.mu.Unlock()
	if failed {
		s.markUncopied(fence)
	}
	return !running
}

func (s *Service) markUncopied(fence core.Fence) {
	if err := runnerd.MarkUncopied(s.dataDir, s.id, fence); err != nil {
		s.warnRarely("after a restart, this worker will not know that the members lack some of its results: " + err.Error())
	}
}

// Sending returns the attempts whose results are being handed over.
func (s *Service) Sending() []core.Fence {
	s.sender.mu.Lock()
	defer s.sender.mu.Unlock()
	return slices.Collect(maps.Keys(s.sender.running))
}

// OnlyHere returns how many attempts have results on this worker that the members lack, because their
// hand-over has failed or is not complete. Results that have expired or were deleted do not count.
// It reads the disk.
func (s *Service) OnlyHere() int {
	state := &s.sender
	state.mu.Lock()
	loaded, fences := state.loaded, slices.Collect(maps.Keys(state.uncopied))
	state.mu.Unlock()
	var err error
	if !loaded {
		var earlier []core.Fence
		earlier, _, err = runnerd.Uncopied(s.dataDir, s.id)
		fences = append(fences, earlier...)
	}
	kept := map[core.Fence]bool{}
	for _, fence := range fences {
		kept[fence] = runnerd.HasLeft(s.dataDir, fence)
	}
	state.mu.Lock()
	defer state.mu.Unlock()
	maps.Copy(state.uncopied, kept)
	maps.DeleteFunc(state.uncopied, func(_ core.Fence, kept bool) bool { return !kept })
	state.loaded = err == nil
	return len(state.uncopied) + len(state.running)
}

// Stranded returns how many attempts have results here that this worker may not read, or that are from
// before the cluster forgot it. Nobody can fetch those, so they do not count in OnlyHere.
func (s *Service) Stranded() (n int) {
	_, former, _ := runnerd.Uncopied(s.dataDir, s.id) // OnlyHere reads the same directory
	for _, fence := range former {
		if runnerd.HasLeft(s.dataDir, fence) {
			n++
		}
	}
	return n
}

// A packError says that the results cannot be read on this machine.
type packError struct{ error }

// A handOver is the state of one Send.
type handOver struct {
	*Service
	grant    *wire.Grant
	list     *packList
	progress atomic.Pointer[time.Time] // from which the stall limit counts
	refused  map[core.NodeID]error     // by the members that need not be asked again
	broken   int                       // see maxBroken
}

// handOver sends the results of an attempt to one member after the other, until one has taken them.
// It returns how many members have them then. If they have only a part, it also returns an error.
func (s *Service) handOver(ctx context.Context, g *wire.Grant) (copies uint32, err error) {
	h := &handOver{Service: s, grant: g, refused: map[core.NodeID]error{}}
	began := time.Now()
	select {
	case s.sender.slots <- struct{}{}:
		defer func() { <-s.sender.slots }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	h.progress.Store(&began)
	if last := s.sender.progress.Load(); last != nil && last.After(began) {
		h.progress.Store(last) // the wait for a slot counts only while no upload gets on
	}
	h.list, err = s.listResults(ctx, g)
	if err != nil {
		return 0, err
	}
	for {
		copies, final, err := h.tryMembers(ctx)
		if err == nil && h.list.unreadable != nil {
			return copies, fmt.Errorf("%w; the members have the other results", h.list.unreadable)
		}
		if err == nil {
			return copies, nil
		}
		if err := h.checkRetry(ctx, final, err); err != nil {
			s.warnRarely(fmt.Sprintf("the results of task %v stay on this machine: %v", core.TaskID(g.Task), err))
			return 0, err
		}
		select {
		case <-time.After(s.limits.retry):
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// checkRetry returns why a hand-over is given up after a round that has failed with err, or nil.
func (h *handOver) checkRetry(ctx context.Context, final bool, err error) error {
	node := h.status(ctx)
	switch {
	case node.Features.Cluster != 0 && node.Features.Cluster < core.FeaturesResultCopies:
		return errors.New("not all members run hb 0.7 yet")
	case final, ctx.Err() != nil:
		return err
	case node.Leader.ID == 0:
		h.noteProgress() // without a leader the task could not end either, so waiting costs nothing
	case h.broken >= maxBroken:
		return fmt.Errorf("the upload broke off %d times; %w", h.broken, err)
	case h.timeLeft() <= 0:
		return fmt.Errorf("the hand-over made no progress for %s; %w", core.FormatDuration(h.limits.stall), err)
	}
	return nil
}

func (h *handOver) noteProgress() {
	now := time.Now()
	h.progress.Store(&now)
	h.sender.progress.Store(&now)
}

func (h *handOver) timeLeft() time.Duration { return h.limits.stall - time.Since(*h.progress.Load()) }

// tryMembers offers the archive to the members that are up. If none takes it, final says whether
// another round would be useless.
func (h *handOver) tryMembers(ctx context.Context) (copies uint32, final bool, err error) {
	roster, err := h.currentRoster(ctx)
	if err != nil {
		return 0, false, err
	}
	if len(roster.Others) == 0 && roster.Down == 0 && !h.worker {
		return 0, true, errors.New("the cluster has no other member")
	}
	// A worker keeps to one member, so that it needs one connection.
	key := h.sender.affinity
	if !h.worker {
		key = h.grant.Fence
	}
	members := taskfiles.Rank(key, roster.Others)
	final, err = len(members) > 0, errors.New("no member is up that could take them")
	for i, member := range members[:min(len(members), maxAsked)] {
		failed := h.refused[member.ID]
		if failed == nil && i > 0 && h.timeLeft() <= 0 {
			return 0, false, err
		}
		if failed == nil {
			copies, failed = h.sendTo(ctx, member)
		}
		if failed == nil {
			return copies, false, nil
		}
		if _, local := errors.AsType[packError](failed); local {
			return 0, true, failed
		}
		if isFinal(failed) {
			h.refused[member.ID] = failed
		}
		final, err = final && isFinal(failed), fmt.Errorf("%s: %w", member.Name(), failed)
	}
	return 0, final, err
}

// sendTo packs the archive while it uploads it to a member.
func (h *handOver) sendTo(ctx context.Context, member taskfiles.Peer) (copies uint32, err error) {
	r, w := io.Pipe()
	packed := make(chan error, 1)
	h.env.Go(func() {
		err := h.pack(w, h.list)
		_ = w.CloseWithError(err)
		packed <- err
	})
	var progressed atomic.Bool
	answer, err := h.upload(ctx, transfer{
		to:      member,
		path:    fmt.Sprintf("/results/%v?task=%v", h.list.fence, core.TaskID(h.grant.Task)),
		body:    r,
		silence: max(min(h.limits.silence, h.timeLeft()), h.limits.silence/5),
		progress: func() {
			progressed.Store(true)
			h.noteProgress()
		},
	})
	_ = r.Close()
	if failed := <-packed; failed != nil && !errors.Is(failed, io.ErrClosedPipe) {
		return 0, packError{failed}
	}
	if err != nil {
		if progressed.Load() && !isFinal(err) {
			h.broken++
		}
		return 0, err
	}
	h.noteProgress()
	n, err := strconv.ParseUint(answer, 10, 32)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("it answers %.40q instead of a number of copies", answer)
	}
	return uint32(n), nil
}
