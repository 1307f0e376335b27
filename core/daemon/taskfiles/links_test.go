package taskfiles

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// links are the network of a test, in its memory and in virtual time: streams between
// machines, each of which has a link of a certain rate.
type links struct {
	rate    float64 // bytes a second each way; 0: no limit
	latency time.Duration
	silence time.Duration // after which a machine without power is noticed
	// What goes wrong, one time in so many parcels; 0: never.
	cut, late, flip int

	mu       sync.Mutex // over everything below, and every end
	chance   *rand.Rand
	machines map[netip.AddrPort]*plug
}

const (
	parcel = 16 << 10
	window = 64 << 10 // how much of a stream is under way
	// payload is from what length on bits of a parcel may flip. Real streams notice it, and
	// break; here what is long, so pieces of files, arrives wrong.
	payload = 2 << 10
)

func newLinks(seed uint64) *links {
	return &links{chance: rand.New(rand.NewPCG(seed, 1)), machines: map[netip.AddrPort]*plug{}, latency: time.Millisecond, silence: 10 * time.Second}
}

// plug is where a machine is connected. It is the listener of its node, too.
type plug struct {
	of       *links
	at       netip.AddrPort
	up, down time.Time // when its link has nothing to do any more, each way
	calls    chan net.Conn
	off      chan struct{} // closed when its power goes
	dead     bool
	ends     []*end
	sent     int64
	downRate float64 // unless 0, it replaces the rate of the links for what this machine receives
}

// plugIn connects a machine, perhaps again.
func (l *links) plugIn(at netip.AddrPort) *plug {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &plug{of: l, at: at, calls: make(chan net.Conn), off: make(chan struct{})}
	l.machines[at] = p
	return p
}

// powerOff takes a machine away. Those who speak to it notice it late.
func (p *plug) powerOff() {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	p.dead = true
	close(p.off)
	for _, e := range slices.Clone(p.ends) {
		e.fail(net.ErrClosed)
		time.AfterFunc(p.of.silence, func() { e.peer.locked(func() { e.peer.fail(syscall.ETIMEDOUT) }) })
	}
}

func (p *plug) Accept() (net.Conn, error) {
	select {
	case c := <-p.calls:
		return c, nil
	case <-p.off:
		return nil, net.ErrClosed
	}
}

func (p *plug) Close() error   { return nil }
func (p *plug) Addr() net.Addr { return net.TCPAddrFromAddrPort(p.at) }

// dial opens a stream to another machine.
func (p *plug) dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	l := p.of
	l.mu.Lock()
	other := l.machines[to]
	l.mu.Unlock()
	if other == nil {
		return nil, syscall.ECONNREFUSED
	}
	here, there := &end{plug: p, changed: make(chan struct{})}, &end{plug: other, changed: make(chan struct{})}
	here.peer, there.peer = there, here
	late := time.NewTimer(l.silence)
	defer late.Stop()
	select {
	case other.calls <- there:
	case <-late.C:
		return nil, syscall.ETIMEDOUT
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	here.locked(func() {
		p.ends, other.ends = append(p.ends, here), append(other.ends, there)
		if p.dead || other.dead {
			here.fail(syscall.ECONNRESET)
			there.fail(syscall.ECONNRESET)
		}
	})
	return here, nil
}

// end is one end of a stream.
type end struct {
	plug    *plug
	peer    *end
	ready   []byte // what has arrived and was not read
	under   int    // bytes that were sent to this end and not read
	last    time.Time
	err     error // behind ready
	readBy  time.Time
	changed chan struct{}
}

func (e *end) locked(do func()) {
	e.plug.of.mu.Lock()
	defer e.plug.of.mu.Unlock()
	do()
}

// fail ends a stream here. The caller has the lock.
func (e *end) fail(err error) {
	if e.err == nil {
		e.err = err
		e.wake()
	}
	if err != io.EOF {
		e.plug.ends = slices.DeleteFunc(e.plug.ends, func(one *end) bool { return one == e })
	}
}

func (e *end) wake() {
	close(e.changed)
	e.changed = make(chan struct{})
}

func (e *end) Read(b []byte) (n int, err error) {
	for {
		var changed chan struct{}
		var left time.Duration
		e.locked(func() {
			changed = e.changed
			if !e.readBy.IsZero() {
				left = time.Until(e.readBy)
			}
			switch {
			case left < 0:
				err = os.ErrDeadlineExceeded
			case len(e.ready) > 0:
				n = copy(b, e.ready)
				e.ready, e.under = e.ready[n:], e.under-n
				e.peer.wake()
			default:
				err = e.err
			}
		})
		if n > 0 || err != nil || len(b) == 0 {
			return n, err
		}
		pause(changed, left)
	}
}

// pause waits for a change, or for a time if that is not 0.
func pause(changed chan struct{}, left time.Duration) {
	if left == 0 {
		<-changed
		return
	}
	late := time.NewTimer(left + 1)
	defer late.Stop()
	select {
	case <-changed:
	case <-late.C:
	}
}

func (e *end) Write(b []byte) (n int, err error) {
	for len(b) > 0 {
		var changed chan struct{}
		sent := 0
		e.locked(func() {
			changed = e.changed
			switch {
			case e.err != nil && e.err != io.EOF:
				err = e.err
			case e.peer.under < window:
				sent = min(len(b), parcel)
				e.send(append([]byte{}, b[:sent]...))
			}
		})
		if err != nil {
			return n, err
		}
		if b, n = b[sent:], n+sent; sent == 0 {
			<-changed
		}
	}
	return n, nil
}

// send puts a parcel on its way, or with nil the end of the stream. The caller has the lock.
func (e *end) send(b []byte) {
	l, now := e.plug.of, time.Now()
	once := func(in int) bool { return in > 0 && len(b) > 0 && l.chance.IntN(in) == 0 }
	if once(l.cut) {
		e.fail(syscall.ECONNRESET)
		e.peer.fail(syscall.ECONNRESET)
		return
	}
	if len(b) >= payload && once(l.flip) {
		b[l.chance.IntN(len(b))] ^= 1 << l.chance.IntN(8)
	}
	e.peer.under += len(b)
	e.plug.sent += int64(len(b))
	e.plug.up = later(e.plug.up, now).Add(l.takes(b))
	arrives := later(e.plug.up.Add(l.latency), e.last.Add(1))
	if once(l.late) {
		arrives = arrives.Add(time.Duration(l.chance.Int64N(int64(3 * time.Second))))
	}
	e.last = arrives
	time.AfterFunc(arrives.Sub(now), func() {
		e.locked(func() {
			down := &e.peer.plug.down
			takes := l.takes(b)
			if rate := e.peer.plug.downRate; rate > 0 {
				takes = 1 + time.Duration(float64(len(b))/rate*float64(time.Second))
			}
			*down = later(*down, time.Now()).Add(takes)
			time.AfterFunc(time.Until(*down), func() { e.locked(func() { e.peer.arrive(b) }) })
		})
	})
}

func (e *end) arrive(b []byte) {
	switch {
	case e.plug.dead:
	case b == nil:
		e.fail(io.EOF)
	case e.err == nil:
		e.ready = append(e.ready, b...)
		e.wake()
	}
}

// takes is how long a link is busy with some bytes; never nothing, so that they stay in order.
func (l *links) takes(b []byte) time.Duration {
	if l.rate == 0 {
		return 1
	}
	return 1 + time.Duration(float64(len(b))/l.rate*float64(time.Second))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (e *end) Close() error {
	e.locked(func() {
		if !errors.Is(e.err, net.ErrClosed) {
			e.send(nil)
			e.err = nil
			e.fail(net.ErrClosed)
		}
	})
	return nil
}

func (e *end) SetReadDeadline(t time.Time) error {
	e.locked(func() {
		e.readBy = t
		e.wake()
	})
	return nil
}

func (e *end) SetDeadline(t time.Time) error    { return e.SetReadDeadline(t) }
func (e *end) SetWriteDeadline(time.Time) error { return nil }
func (e *end) LocalAddr() net.Addr              { return e.plug.Addr() }
func (e *end) RemoteAddr() net.Addr             { return e.peer.plug.Addr() }

// pass waits until so much virtual time has passed.
func pass(d time.Duration) { <-time.After(d) }
