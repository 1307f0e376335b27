package stream

import (
	"context"
	"sync"
	"sync/atomic"
)

const (
	// maxPartialBytes bounds what all streams together have received of large frames
	// that are not whole yet, maxPeerPartialBytes what those of one peer have.
	maxPartialBytes     = 4 * MaxFrame
	maxPeerPartialBytes = MaxFrame + MaxFrame/4
	// maxQueuedBytes is how many bytes of one peer's frames may wait to be taken in;
	// beyond that its streams are not read, until some were.
	maxQueuedBytes = 8 << 20
)

// budget bounds the bytes of large frames that are under way. The nil budget has
// no bound.
type budget struct {
	limit int64
	used  atomic.Int64
}

func (b *budget) take(n int) bool {
	if b == nil || b.used.Add(int64(n)) <= b.limit {
		return true
	}
	b.used.Add(int64(-n))
	return false
}

func (b *budget) release(n int) {
	if b != nil {
		b.used.Add(int64(-n))
	}
}

// quota bounds the memory of all streams from one peer. A nil quota is unlimited.
type quota struct {
	unfinished budget
	streams    int // guarded by shares.mu

	mu     sync.Mutex
	queued int
	room   sync.Cond
}

// quotas holds the quota of each connected peer.
type quotas struct {
	mu sync.Mutex
	of map[PeerID]*quota
}

// join returns the quota for a new stream of a peer, or nil for peer 0.
func (s *quotas) join(id PeerID) *quota {
	if id == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sh := s.of[id]
	if sh == nil {
		sh = &quota{unfinished: budget{limit: maxPeerPartialBytes}}
		sh.room.L = &sh.mu
		s.of[id] = sh
	}
	sh.streams++
	return sh
}

// leave ends a stream's part in it.
func (s *quotas) leave(id PeerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sh := s.of[id]; sh != nil {
		if sh.streams--; sh.streams == 0 {
			delete(s.of, id)
		}
	}
}

// queue counts a frame that is handed over.
func (sh *quota) queue(n int) {
	if sh != nil {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.queued += n
	}
}

// done releases the bytes of a processed frame.
func (sh *quota) done(n int) {
	if sh != nil {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.queued -= n
		sh.room.Broadcast()
	}
}

// wait blocks until at most maxQueuedBytes are queued, or ctx ends.
func (sh *quota) wait(ctx context.Context) {
	if sh == nil {
		return
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.queued <= maxQueuedBytes {
		return
	}
	defer context.AfterFunc(ctx, func() {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.room.Broadcast()
	})()
	for sh.queued > maxQueuedBytes && ctx.Err() == nil {
		sh.room.Wait()
	}
}
