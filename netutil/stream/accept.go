package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"hb/core/linux"
	"hb/netutil"
)

const (
	// firstFrameLimit and frameLimit end a stream that sends nothing, or stops inside a frame.
	firstFrameLimit = 10 * time.Second
	frameLimit      = time.Minute
	// anonymousLimit is how long a connection without a certificate may last.
	anonymousLimit = 10 * time.Second
	acceptBackoff  = 50 * time.Millisecond
)

// Arrival is a received frame.
type Arrival struct {
	// From is the address of the stream's other end, Peer whose it is, as its
	// certificate says; 0 without a Guard. Key is that of the certificate.
	From netip.AddrPort
	Peer PeerID
	Key  PeerKey
	// Frame is memory of its own.
	Frame []byte
	quota *quota
}

// Done returns the frame's bytes to its peer's quota. Call it once, from any goroutine.
func (a Arrival) Done() { a.quota.done(len(a.Frame)) }

// Incoming says what to do with the frames of accepted streams.
type Incoming struct {
	// Guard seals the streams; nil: they have no TLS, must come from this user, and every Peer is 0.
	Guard *Guard
	// Deliver gets each frame, in order within a stream. While it blocks, the
	// peer's sending stalls. False ends the stream.
	Deliver func(Arrival) bool
	// Anonymous serves a connection without a client certificate, for at most anonymousLimit. If it is
	// nil, those are rejected.
	Anonymous func(ctx context.Context, from netip.AddrPort, conn *tls.Conn)
	// Calls receives two-way connections. If it is nil, they are rejected.
	Calls *Calls
	// Guest serves a guest, barred or not, and must limit their number. If it is nil, they are rejected.
	Guest func(context.Context, Guest) error
	// Reject is called, if not nil, when this side ends a stream. The address is invalid if accepting
	// has failed.
	Reject func(from netip.AddrPort, why error)
	// MaxStreams defaults to half the limit on open files. At the limit, silent streams are evicted.
	MaxStreams int

	budget *budget
	quotas *quotas
	guests *turnstile
}

// Serve accepts streams until ctx ends, then closes the listener and every
// stream, and returns when all is quiet. An error is the listener's.
func Serve(ctx context.Context, l net.Listener, in Incoming) error {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	defer l.Close()
	var wg sync.WaitGroup
	defer wg.Wait()
	if in.MaxStreams == 0 {
		in.MaxStreams = min(max(linux.MaxOpenFiles()/2, minStreams), maxStreams)
	}
	in.initLimits()
	places := newSlots(in.MaxStreams)
	in.guests = newTurnstile(places.maxSilent * 3 / 4) // or the waiters would evict the handshakes that have begun
	for {
		conn, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				_ = conn.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		case err != nil: // out of file descriptors, perhaps: it may pass
			in.reject(netip.AddrPort{}, fmt.Errorf("accepting a stream: %w", err))
			pause(ctx, acceptBackoff)
			continue
		}
		place := places.take(conn)
		if place == nil {
			in.reject(remote(conn), fmt.Errorf("this node has %d open connections and accepts no more", in.MaxStreams))
			_ = conn.Close()
			continue
		}
		wg.Go(func() {
			err := in.serve(ctx, conn, place)
			if place.leave() {
				err = errEvicted
			}
			if err != nil && !isRefusal(err) && ctx.Err() == nil {
				in.reject(remote(conn), err)
			}
		})
	}
}

// initLimits bounds what the streams of one listener, or those of a pool, may take.
func (in *Incoming) initLimits() {
	in.budget, in.quotas = &budget{limit: maxPartialBytes}, &quotas{of: map[PeerID]*quota{}}
}

// serve authenticates a connection, delivers its frames, and returns why it ended.
func (in Incoming) serve(ctx context.Context, conn net.Conn, place *slot) error {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer conn.Close()
	if in.Guard == nil {
		if err := checkCaller(conn); err != nil {
			return err
		}
		_ = conn.SetReadDeadline(time.Now().Add(firstFrameLimit))
		b, call, err := plainCall(conn)
		switch {
		case err != nil:
			return err
		case !call || in.Calls == nil:
			return in.readFrames(ctx, conn, b, peer{}, place)
		}
		_ = conn.SetReadDeadline(time.Time{})
		return in.Calls.serve(ctx, conn, b, peer{})
	}
	sealed, who, err := in.Guard.accept(ctx, conn, in.Anonymous != nil, in.guests)
	switch {
	case err != nil:
		if errors.Is(err, os.ErrDeadlineExceeded) {
			abort(conn) // a reset also passes a link that drops the handshake's large packets
		}
		return fmt.Errorf("no handshake: %w", err)
	case who == peer{}:
		_ = conn.SetDeadline(time.Now().Add(anonymousLimit))
		in.Anonymous(ctx, remote(conn), sealed)
		return nil
	case in.Guard.isGuest(sealed):
		return in.serveGuest(ctx, sealed, who, place)
	}
	call := in.Guard.isCall(sealed)
	if err := in.Guard.addAccepted(who.id, conn, call); err != nil {
		return err
	}
	defer in.Guard.removeAccepted(who.id, conn)
	defer time.AfterFunc(who.until.Sub(in.Guard.now()), func() { abort(conn) }).Stop()
	place.touch()
	if in.Guard.isReturned(sealed) {
		return in.Guard.serveCallback(ctx, conn, sealed)
	}
	if call {
		return in.Calls.serve(ctx, conn, sealed, who)
	}
	defer in.Guard.addReverse(who.key, conn, sealed, place)()
	err = in.readFrames(ctx, conn, sealed, who, place)
	switch {
	case in.Guard.expired(who):
		return errExpired
	case errors.Is(err, net.ErrClosed):
		return errEnded
	}
	return err
}

// errEnded means that this process has closed the stream.
var errEnded = errors.New("this node has ended it: the other side took no answers, has opened others since, or is barred")

// readFrames delivers the frames of r, which is conn or the TLS on it. A dialled stream has no
// slot, and no deadline for its first frame.
func (in Incoming) readFrames(ctx context.Context, conn net.Conn, r io.Reader, who peer, place *slot) error {
	a := Arrival{From: remote(conn), Peer: who.id, Key: who.key, quota: in.quotas.join(who.id)}
	defer in.quotas.leave(who.id)
	f := NewFrameReader(r)
	f.room[0] = in.budget
	if a.quota != nil {
		f.room[1] = &a.quota.unfinished
	}
	defer f.release()
	if place != nil {
		_ = conn.SetReadDeadline(time.Now().Add(firstFrameLimit))
	}
	for first := true; ; first = false {
		frame, err := nextWithin(conn, f, frameLimit)
		if err != nil {
			return err
		}
		if in.Guard.expired(who) { // whatever the timer says: the machine may have slept
			return errExpired
		}
		if first {
			_ = conn.SetReadDeadline(time.Time{})
		}
		place.touch()
		a.Frame = frame
		a.quota.queue(len(frame))
		if !in.Deliver(a) {
			return nil
		}
		f.release()
		a.quota.wait(ctx)
	}
}

// nextWithin waits for a frame to begin, then, if it did not come whole, for
// the limit for its end.
func nextWithin(conn net.Conn, r *FrameReader, limit time.Duration) ([]byte, error) {
	if err := r.wait(); err != nil {
		return nil, err
	}
	if r.whole() {
		return r.Next()
	}
	_ = conn.SetReadDeadline(time.Now().Add(limit))
	defer func() { _ = conn.SetReadDeadline(time.Time{}) }()
	return r.Next()
}

func (in Incoming) reject(from netip.AddrPort, why error) {
	if in.Reject != nil {
		in.Reject(from, why)
	}
}

func remote(conn net.Conn) netip.AddrPort {
	if a, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		return netutil.Unmap(a.AddrPort())
	}
	return netip.AddrPort{}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
