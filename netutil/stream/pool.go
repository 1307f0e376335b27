package stream

import (
	"context"
	"hb/netutil/backlog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	dialTimeout  = 2 * time.Second
	firstBackoff = 20 * time.Millisecond
	// lastBackoff is short: a restarted peer is granted tasks as soon as it is
	// agreed up, and a dial to a host that refuses costs next to nothing.
	lastBackoff = 250 * time.Millisecond
	// stallLimit is how long a peer may take nothing before its stream is given
	// up. It is far beyond what detectors need, and below a human's patience.
	stallLimit = 10 * time.Second
	// idleLimit closes streams that nobody uses; the next frame dials again.
	idleLimit = 2 * time.Minute
	// relayedIdle is the same through a relay. One in use carries probes; most were only tried.
	relayedIdle = 15 * time.Second
	// answerIdle is the same for answers to non-members. It is short, because others wait for the
	// slot.
	answerIdle = 250 * time.Millisecond
	// queueLimit bounds what waits for one address: what the consensus engine
	// may have in flight to one peer, so that only a stuck peer reaches it.
	queueLimit = 32 << 20
	// batchLimit bounds one write, so that a stall is noticed between writes.
	batchLimit = 1 << 20
)

// Pool sends frames to addresses, over one stream each, and never makes the
// sender wait.
type Pool struct {
	lost     func(to netip.AddrPort, refused bool)
	guard    *Guard        // nil: no TLS
	maxAddrs int           // addresses at a time; 0: any number
	idle     time.Duration // after which one is forgotten
	// readAnswers reads what others answer on a stream of this pool until it ends; nil: they must not.
	readAnswers func(tcp, conn net.Conn, who peer) (ended error)
	call        func(at netip.AddrPort) // may be nil
	stalled     func(to netip.AddrPort) // nil: streams are not watched
	dialled     func(to netip.AddrPort) // may be nil
	slow        func(to netip.AddrPort) // may be nil
	via         netip.AddrPort          // the relay of all its streams; invalid: none
	main        *Pool                   // nil unless this is one of its side pools
	ctx         context.Context
	stop        context.CancelFunc
	wg          sync.WaitGroup

	mu      sync.Mutex
	peers   map[netip.AddrPort]*outgoing
	queued  []*outgoing // have frames that wait for Flush
	closing bool
	// The side pools are nil until they are needed.
	bulk, urgent, yielding *Pool
}

// queuedFrame is a frame for the peer with a key or, if that is zero, for any peer at the address.
type queuedFrame struct {
	key   PeerKey
	frame []byte
	id    uint64 // see SendBulk
	once  uint64 // the id of QueueOnce
}

// outgoing is the stream to one address. Below wake everything belongs to Pool.mu;
// the goroutine of run owns the connection.
type outgoing struct {
	to   netip.AddrPort
	wake chan struct{}
	ctx  context.Context // of its dials

	redial  chan struct{}               // see Redial
	socket  atomic.Pointer[net.TCPConn] // of the latest stream
	givenUp atomic.Pointer[net.TCPConn] // the last socket that Redial has aborted

	open     atomic.Bool // there is a stream
	queue    []queuedFrame
	bytes    int  // of the queue
	writing  int  // the bytes of the batch that was last taken from it
	overflow bool // frames were dropped since the last report
	listed   bool // in Pool.queued

	backlog  backlog.Tracker // see QueueOnce
	keptOpen time.Time       // see KeepOpen
}

// NewPool returns a pool. Its goroutines call lost whenever frames to an address may have been
// lost. Refused means that the host has refused or closed the connection, as it does for a dead
// process.
func NewPool(guard *Guard, lost func(to netip.AddrPort, refused bool)) *Pool {
	ctx, stop := context.WithCancel(context.Background())
	return &Pool{lost: lost, guard: guard, idle: idleLimit, ctx: ctx, stop: stop, peers: map[netip.AddrPort]*outgoing{}}
}

// NewAnswers returns a pool for answers to non-members, including barred ones. They name their own
// addresses, so it bounds the open files: it serves a limited number at a time, forgets each soon,
// and drops frames to any more.
func NewAnswers(guard *Guard, most int, lost func(to netip.AddrPort, refused bool)) *Pool {
	p := NewPool(guard, lost)
	p.maxAddrs, p.idle = most, answerIdle
	return p
}

// NewRelayed makes a pool whose streams go through the member at via (see Relay).
func NewRelayed(guard *Guard, via netip.AddrPort, lost func(to netip.AddrPort, refused bool)) *Pool {
	p := NewPool(guard, lost)
	p.via, p.idle = via, relayedIdle
	return p
}

// OnStall sets a function that is called, from a goroutine of its own, while a host does
// not acknowledge what was sent to it. It is called before the first Send.
func (p *Pool) OnStall(stalled func(to netip.AddrPort)) { p.stalled = stalled }

// OnDial sets a function that is called, from a goroutine of its own, when a host has
// accepted a connection. It is called before the first Send.
func (p *Pool) OnDial(dialled func(to netip.AddrPort)) { p.dialled = dialled }

// ReadAnswers delivers to in the frames that peers send back on this pool's streams. Call it
// before the first Send.
func (p *Pool) ReadAnswers(in Incoming) {
	in.initLimits()
	p.readAnswers = func(tcp, conn net.Conn, who peer) error { return in.readFrames(p.ctx, tcp, conn, who, nil) }
}

// Send queues a frame, which belongs to the pool from then on. Frames to one
// address arrive in order, or not at all: then lost is called.
func (p *Pool) Send(to netip.AddrPort, frame []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if o := p.queue(to, queuedFrame{frame: frame}); o != nil {
		o.signal()
	}
}

// Queue is Send of a frame that may wait for the next Flush, and for others. With a
// key it is for the peer whose key that is, and arrives only if that one answers at
// the address. Without a Guard the key must be zero.
func (p *Pool) Queue(to netip.AddrPort, key PeerKey, frame []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queueLocked(to, queuedFrame{key: key, frame: frame})
}

func (p *Pool) queueLocked(to netip.AddrPort, next queuedFrame) {
	if o := p.queue(to, next); o != nil && !o.listed {
		o.listed = true
		p.queued = append(p.queued, o)
	}
}

// Flush sends what Queue has gathered. It never waits for a peer.
func (p *Pool) Flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, o := range p.queued {
		o.listed = false
		o.signal()
	}
	clear(p.queued)
	p.queued = p.queued[:0]
}

// outgoingTo returns the stream to an address, which it may begin, or nil if the pool takes no frames for it.
func (p *Pool) outgoingTo(to netip.AddrPort) *outgoing {
	if p.closing {
		return nil
	}
	o := p.peers[to]
	if o == nil {
		if p.maxAddrs > 0 && len(p.peers) >= p.maxAddrs {
			return nil
		}
		o = &outgoing{to: to, wake: make(chan struct{}, 1), redial: make(chan struct{}, 1)}
		p.peers[to] = o
		p.wg.Go(func() { p.run(o) })
	}
	return o
}

func (p *Pool) queue(to netip.AddrPort, next queuedFrame) *outgoing {
	o := p.outgoingTo(to)
	if o == nil {
		return nil
	}
	if o.bytes+len(next.frame) > queueLimit || len(next.frame) > MaxFrame {
		o.overflow = true
	} else {
		o.queue = append(o.queue, next)
		o.bytes += len(next.frame)
		o.backlog.Add(len(next.frame))
	}
	return o
}

// Close sends what is queued, for at most the grace given, and ends every
// stream.
func (p *Pool) Close(grace time.Duration) {
	p.mu.Lock()
	p.closing = true
	for _, o := range p.peers {
		o.signal()
	}
	p.mu.Unlock()
	late := time.AfterFunc(grace, p.stop)
	for _, side := range p.sidePools() {
		p.wg.Go(func() { side.Close(grace) })
	}
	p.wg.Wait()
	late.Stop()
	p.stop()
}

func (o *outgoing) signal() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// run sends the frames of one address until nobody uses it any more.
func (p *Pool) run(o *outgoing) {
	var s outbound
	ctx, end := context.WithCancel(p.ctx)
	o.ctx = ctx
	defer func() {
		end()
		if s.pending != nil {
			d := <-s.pending.ended
			d.close(p.guard)
		}
		s.close(p.guard)
	}()
	idle := time.NewTimer(p.idle)
	defer idle.Stop()
	for {
		if p.overflowed(o) {
			p.lost(o.to, false)
		}
		o.open.Store(s.tcp != nil)
		batch, more := p.take(o)
		switch {
		case len(batch) > 0:
			if !p.deliver(o, &s, batch) && p.maxAddrs > 0 && p.forget(o) {
				return
			}
			idle.Reset(p.idle)
			continue
		case !more:
			_ = s.linger(p.ctx) // the stream ends in any case
			return
		}
		select {
		case <-o.wake:
		case err := <-s.ended:
			s.close(p.guard)
			p.lost(o.to, isRefusal(err))
		case <-idle.C:
			s.close(p.guard)
			if p.forget(o) {
				return
			}
			idle.Reset(p.idle)
		case <-p.ctx.Done():
			return
		}
	}
}

// deliver writes a batch, dialling first when there is no stream. What cannot
// be written is dropped, together with what queued up meanwhile: it would be
// stale, and the protocols above send again.
func (p *Pool) deliver(o *outgoing, s *outbound, batch []queuedFrame) (written bool) {
	if broke, err := s.pollEnded(); broke || o.aborted(s) {
		s.close(p.guard)
		p.lost(o.to, isRefusal(err))
	}
	select {
	case <-o.redial:
		p.restartDial(o, s)
	default:
	}
	if p.guard.needsRenewal(s) {
		s.close(p.guard)
	}
	if p.main != nil {
		return p.deliverAside(o, s, batch)
	}
	own, err := p.awaitStream(o, s, batch[0].key)
	if own != nil {
		p.watchReverse(own, o.to)
		if written = own.write(p.ctx, framesOf(batch)); !written {
			p.lost(o.to, false)
		}
		return written
	}
	if err == nil {
		frames := s.framesForPeer(batch)
		if len(frames) < len(batch) {
			p.lost(o.to, false)
		}
		err = s.write(frames, stallLimit)
	}
	if err == nil {
		s.backoff = 0
		return true
	}
	if o.aborted(s) {
		s.close(p.guard)
		p.lost(o.to, false)
		return false // the queue has what was sent after Redial
	}
	s.close(p.guard)
	p.drop(o, batch[0].key) // before lost, whose hearer may have more to send
	p.lost(o.to, isRefusal(err))
	s.backoff = min(max(2*s.backoff, firstBackoff), lastBackoff)
	select {
	case <-time.After(s.backoff):
	case <-o.redial:
		p.restartDial(o, s)
	case <-p.ctx.Done():
	}
	return false
}

// take returns the next frames to write, which are all for one peer; more is false when the pool is closing and
// nothing is left.
func (p *Pool) take(o *outgoing) (batch []queuedFrame, more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(o.queue) > 0 && o.backlog.IsWithdrawn(o.queue[0].once) {
		o.bytes -= len(o.queue[0].frame)
		o.queue = o.queue[1:]
	}
	limit := batchLimit
	if p.main != nil {
		limit = 0 // a side stream writes frame by frame, and the others can still be withdrawn
	}
	size, n := 0, 0
	for n < len(o.queue) && (n == 0 || o.queue[n].key == o.queue[0].key && size+len(o.queue[n].frame) <= limit) {
		size += len(o.queue[n].frame)
		n++
	}
	batch, o.queue = o.queue[:n:n], o.queue[n:]
	o.bytes -= size
	o.writing = size
	if len(o.queue) == 0 {
		o.queue = nil
	}
	return batch, !p.closing && p.ctx.Err() == nil
}

func (p *Pool) overflowed(o *outgoing) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	was := o.overflow
	o.overflow = false
	return was
}

// drop takes out of a queue what is for a peer.
func (p *Pool) drop(o *outgoing, key PeerKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	o.queue = slices.DeleteFunc(o.queue, func(next queuedFrame) bool {
		if next.key == key {
			o.bytes -= len(next.frame)
		}
		return next.key == key
	})
	o.backlog.Reset()
}

// forget takes an address nobody sends to out of the pool.
func (p *Pool) forget(o *outgoing) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(o.queue) > 0 {
		return false
	}
	delete(p.peers, o.to)
	return true
}
