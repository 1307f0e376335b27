package handover

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"sync"

	"hb/core"
	"hb/core/daemon/taskfiles"
)

// maxRelays is how many archives a member passes on while they arrive. Each pool may have one of them.
// A worker that sends slowly keeps its place, but other archives do not wait for one: they are
// forwarded when they have been stored.
const maxRelays = 2

// relaySlots limits the archives that are being relayed.
type relaySlots struct {
	mu    sync.Mutex
	pools []string
}

// tryAcquire reports whether a pool may relay an archive now. If so, the caller must call release.
func (r *relaySlots) tryAcquire(pool string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.pools) == maxRelays || slices.Contains(r.pools, pool) {
		return false
	}
	r.pools = append(r.pools, pool)
	return true
}

func (r *relaySlots) release(pool string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pools = slices.DeleteFunc(r.pools, func(p string) bool { return p == pool })
}

// A relay passes an archive on to other members while it arrives. The zero value passes it to nobody.
type relay []relayLeg

// A relayLeg is the upload to one member.
type relayLeg struct {
	to   core.NodeID
	pipe *io.PipeWriter
	done chan error
}

// startRelay begins an upload to each of the members.
func (s *Service) startRelay(ctx context.Context, a arrival, members []taskfiles.Peer, progress *progressReport) relay {
	var legs relay
	for _, member := range members {
		r, w := io.Pipe()
		done := make(chan error, 1)
		legs = append(legs, relayLeg{member.ID, w, done})
		s.env.Go(func() {
			_, err := s.upload(ctx, delivery{
				to: member, path: fmt.Sprintf("/copies/%v?%s", a.fence, url.Values{"pool": {a.pool}}.Encode()), body: r,
				size: func() int64 { return a.announced }, silence: s.limits.forward, progress: progress.note,
			})
			_ = r.Close()
			done <- err
		})
	}
	return legs
}

// Write sends the next part of the archive. It goes on without the members whose upload has failed.
func (r relay) Write(b []byte) (int, error) {
	for _, leg := range r {
		_, _ = leg.pipe.Write(b) // wait reports the failure
	}
	return len(b), nil
}

// end ends the archive. If cause is not nil, the members discard it.
func (r relay) end(cause error) {
	for _, leg := range r {
		_ = leg.pipe.CloseWithError(cause)
	}
}

// wait waits for the uploads, and returns the members that have a copy.
func (r relay) wait() (holders []core.NodeID) {
	for _, leg := range r {
		if err := <-leg.done; err == nil {
			holders = append(holders, leg.to)
		}
	}
	return holders
}
