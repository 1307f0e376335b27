package blobs

import (
	"context"
	"io"
	"net/netip"
	"time"
)

// arrivalPoll is how often a follower looks whether the transfer of its blob has begun.
const arrivalPoll = 5 * time.Millisecond

// Follow fetches a blob like Fetch, and reads it while it arrives. Read returns the error of the
// transfer, and Close ends it.
func (f *Fetcher) Follow(ctx context.Context, id ID, sources []netip.AddrPort) io.ReadCloser {
	ctx, cancel := context.WithCancel(ctx)
	r := &follower{store: f.store, id: id, cancel: cancel, done: make(chan struct{}), buf: make([]byte, PieceSize)}
	go func() {
		defer close(r.done)
		r.err = f.Fetch(ctx, id, sources)
	}()
	return r
}

type follower struct {
	store  *Store
	id     ID
	cancel context.CancelFunc
	done   chan struct{} // closed when the transfer has ended, with err
	err    error

	next      int // piece
	rest, buf []byte
	whole     *Reader // for the pieces that remain when the transfer has ended
}

// Read implements io.Reader.
func (r *follower) Read(b []byte) (int, error) {
	for len(r.rest) == 0 && r.whole == nil {
		if err := r.advance(); err != nil {
			return 0, err
		}
	}
	if len(r.rest) == 0 {
		return r.whole.Read(b)
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// advance waits for the next piece, or for the end of the transfer, but not for long.
func (r *follower) advance() (err error) {
	r.store.mu.Lock()
	a := r.store.arriving[r.id]
	r.store.mu.Unlock()
	if a != nil {
		if b, err := a.piece(r.next, r.buf, r.store.wait, r.done); err == nil && a.sums.fits(r.next, b) {
			r.rest, r.next = b, r.next+1
			return nil
		}
	}
	select {
	case <-time.After(arrivalPoll):
		return nil
	case <-r.done:
	}
	if r.err != nil {
		return r.err
	}
	if r.whole, err = r.store.Read(r.id); err == nil {
		r.whole.next = r.next
	}
	return err
}

// Close implements io.Closer.
func (r *follower) Close() error {
	r.cancel()
	if <-r.done; r.whole == nil {
		return nil
	}
	return r.whole.Close()
}
