package stream

import (
	"context"
	"net/netip"
	"time"
)

const (
	// callAfter is how long a host may take to answer a dial before the peer is called.
	callAfter = 300 * time.Millisecond
	// pollEvery is how often a Pool looks, while it waits, whether the peer has answered.
	pollEvery = 10 * time.Millisecond
	// lastRedial is the longest time between two dials beside what goes on the peer's own stream.
	lastRedial = 10 * time.Second
)

// dialState is what is known of an address to which there is no stream.
type dialState struct {
	pending      *pendingDial  // nil: none is
	blockedSince time.Time     // a firewall, perhaps: since when no dial has got through; zero: one has
	backoff      time.Duration // after the last one
	redialAt     time.Time     // when to dial beside the peer's own stream
	hostAnswered bool          // its host has answered the last dial, if only to refuse it
}

// pendingDial is a dial that may not have ended.
type pendingDial struct {
	dialer
	ended     chan dialResult
	cancel    context.CancelFunc
	restarted bool // it replaces a dial that was not answered
}

// dialResult is how a dial has ended.
type dialResult struct {
	outbound
	err error
}

// OnUnreachable sets a function that asks an unreachable peer to dial this process. Call it before
// the first Send.
func (p *Pool) OnUnreachable(peer func(at netip.AddrPort)) { p.call = peer }

// dial opens a stream in the background. The receiver of the result must close it.
func (p *Pool) dial(ctx context.Context, to netip.AddrPort) *pendingDial {
	u := &pendingDial{ended: make(chan dialResult, 1)}
	ctx, u.cancel = context.WithCancel(ctx)
	p.wg.Go(func() {
		defer u.cancel()
		var d dialResult
		d.err = p.open(ctx, &d.outbound, to, &u.dialer)
		u.ended <- d
	})
	return u
}

// awaitStream waits until there is a stream to an address, or, for what is for one peer, a stream of that
// peer's own (see Firewalls in the package comment).
func (p *Pool) awaitStream(o *outgoing, s *outbound, key PeerKey) (own *reverse, err error) {
	if s.tcp != nil {
		return nil, nil
	}
	called, look := false, time.NewTimer(callAfter)
	defer look.Stop()
	call := func() {
		called = true
		p.callPeer(s, o.to, key)
		look.Reset(pollEvery)
	}
	for s.tcp == nil {
		own := p.guard.latestReverse(key, s.blockedSince)
		if s.pending == nil && (own == nil || time.Now().After(s.redialAt)) {
			s.pending = p.dial(o.ctx, o.to)
		}
		if own != nil && (s.pending == nil || len(s.pending.ended) == 0) {
			return own, nil
		}
		if !called && !s.blockedSince.IsZero() && !s.hostAnswered {
			call()
		}
		select {
		case d := <-s.pending.ended:
			if d.err == nil {
				d.backoff = s.backoff
				*s = d.outbound
				o.socket.Store(socketOf(s.tcp))
				break
			}
			through, _ := s.pending.progress()
			s.hostAnswered = through || isRefusal(d.err)
			s.pending, s.backoff = nil, min(max(2*s.backoff, firstBackoff), lastRedial)
			s.redialAt = time.Now().Add(s.backoff)
			if own == nil && !through {
				p.callPeer(s, o.to, key)
			}
			if own == nil {
				return nil, d.err
			}
			if isRefusal(d.err) { // which is news of the peer, though nothing is lost
				p.lost(o.to, true)
			}
		case <-o.redial:
			p.restartDial(o, s)
		case <-look.C:
			switch connected, waited := s.pending.progress(); {
			case connected: // the peer is slow, and calls would cost it more
			case called || waited >= callAfter:
				call()
			default:
				look.Reset(max(callAfter-waited, pollEvery))
			}
		}
	}
	return nil, nil
}

// callPeer asks the peer with a key to dial this process. It must not be used for peers that are
// only slow: members that start together would flood each other with second streams.
func (p *Pool) callPeer(s *outbound, at netip.AddrPort, key PeerKey) {
	if key == (PeerKey{}) || p.call == nil {
		return
	}
	if s.blockedSince.IsZero() {
		s.blockedSince = time.Now()
	}
	p.call(at)
}
