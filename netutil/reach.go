package netutil

import (
	"context"
	"net/netip"
	"time"
)

const (
	// callAfter is how long a host may take to answer a dial before the peer is called.
	callAfter = 300 * time.Millisecond
	// lookEvery is how often a Pool looks, while it waits, whether the peer has answered.
	lookEvery = 10 * time.Millisecond
	// lastRedial is the longest time between two dials beside what goes on the peer's own stream.
	lastRedial = 10 * time.Second
)

// dialling is what is known of an address to which there is no stream.
type dialling struct {
	under   *dialUnderWay // nil: none is
	behind  time.Time     // a firewall, perhaps: since when no dial has got through; zero: one has
	backoff time.Duration // after the last one
	again   time.Time     // when to dial beside the peer's own stream
	met     bool          // its host has answered the last dial, if only to refuse it
}

// dialUnderWay is a dial that may not have ended.
type dialUnderWay struct {
	dialer
	ended chan dialled
}

// dialled is how a dial has ended.
type dialled struct {
	stream
	err error
}

// Call sets what asks a peer that cannot be dialled to speak on a stream of its own, by other
// ways than streams. It is called before the first Send.
func (p *Pool) Call(peer func(at netip.AddrPort)) { p.call = peer }

// dial opens a stream, beside what else is done. Whoever takes the result has to close the stream.
func (p *Pool) dial(ctx context.Context, to netip.AddrPort) *dialUnderWay {
	u := &dialUnderWay{ended: make(chan dialled, 1)}
	p.wg.Go(func() {
		var d dialled
		d.err = p.open(ctx, &d.stream, to, &u.dialer)
		u.ended <- d
	})
	return u
}

// reach waits until there is a stream to an address, or, for what is for one peer, a stream of that
// peer's own (see Firewalls in the package comment).
func (p *Pool) reach(o *outgoing, s *stream, key PeerKey) (own *back, err error) {
	if s.tcp != nil {
		return nil, nil
	}
	called, look := false, time.NewTimer(callAfter)
	defer look.Stop()
	call := func() {
		called = true
		p.callPeer(s, o.to, key)
		look.Reset(lookEvery)
	}
	for s.tcp == nil {
		own := p.guard.ownStream(key, s.behind)
		if s.under == nil && (own == nil || time.Now().After(s.again)) {
			s.under = p.dial(o.ctx, o.to)
		}
		if own != nil && (s.under == nil || len(s.under.ended) == 0) {
			return own, nil
		}
		if !called && !s.behind.IsZero() && !s.met {
			call()
		}
		select {
		case d := <-s.under.ended:
			if d.err == nil {
				d.backoff = s.backoff
				*s = d.stream
				break
			}
			through, _ := s.under.progress()
			s.met = through || isRefusal(d.err)
			s.under, s.backoff = nil, min(max(2*s.backoff, firstBackoff), lastRedial)
			s.again = time.Now().Add(s.backoff)
			if own == nil && !through {
				p.callPeer(s, o.to, key)
			}
			if own == nil {
				return nil, d.err
			}
			if isRefusal(d.err) { // which is news of the peer, though nothing is lost
				p.lost(o.to, true)
			}
		case <-look.C:
			switch connected, waited := s.under.progress(); {
			case connected: // the peer is slow, and calls would cost it more
			case called || waited >= callAfter:
				call()
			default:
				look.Reset(max(callAfter-waited, lookEvery))
			}
		}
	}
	return nil, nil
}

// callPeer calls whoever has a key. Nobody is called who may only be slow, or have just started:
// else members that start together open a second stream to each other, and soon do nothing else.
func (p *Pool) callPeer(s *stream, at netip.AddrPort, key PeerKey) {
	if key == (PeerKey{}) || p.call == nil {
		return
	}
	if s.behind.IsZero() {
		s.behind = time.Now()
	}
	p.call(at)
}
