package sim

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/locks/hold"
	"hb/core/node/locks"
	"hb/core/wire"
)

// lockSession is a holder's stream to its node.
type lockSession struct {
	holder *holder
	ask    locks.Hold
	call   *Call
	closed bool
	ready  bool // as it has said last

	asked, since moment // since: that its command runs; 0: it never did
	until        moment // of the lease that the node has promised
	tenure       Tenure
}

func serviceRequest(lease time.Duration, needsReady bool) locks.Hold {
	return locks.Hold{Name: serviceLock, Wait: true, Lease: lease, Service: &wire.LockService{NeedsReady: needsReady}}
}

func (k *holder) acquire() {
	l := k.all
	l.minted++
	s := &lockSession{holder: k, ask: k.ask, asked: l.w.now}
	s.ask.Session = locktable.SessionID{15: byte(l.minted), 14: byte(l.minted >> 8), 13: byte(l.minted >> 16)}
	s.ask.Confirm = l.minted%4 != 0 // some clients are older
	k.session = s
	s.dial()
}

// travel calls do once a message has gone between the holder and its node, if it arrives.
// A remote holder's messages can take seconds.
func (k *holder) travel(do func()) {
	l := k.all
	switch {
	case !k.options.Remote:
		l.w.after(0, do)
	case l.w.now < k.cutUntil:
	case l.promptVia:
		l.w.after(time.Millisecond, do)
	case l.luck.IntN(4) == 0:
		l.w.after(l.about(3*time.Second), do)
	default:
		l.w.after(l.about(50*time.Millisecond), do)
	}
}

// cut takes a remote holder's network away for a time. Its node may see the connection close.
func (k *holder) cut(d time.Duration, noticed bool) {
	k.cutUntil = k.all.w.now + d
	if s := k.session; s != nil && s.call != nil && noticed {
		k.all.w.leave(s.call)
	}
}

// hear gives the machine an event of the session, unless that is closed by then.
func (s *lockSession) hear(ev hold.Event) {
	s.holder.travel(func() {
		if !s.closed {
			s.holder.step(ev)
		}
	})
}

// hearLast is hear for the end of the stream, which outlasts any number of cuts.
func (s *lockSession) hearLast(ev hold.Event) {
	k, w := s.holder, s.holder.all.w
	w.after(max(0, k.cutUntil-w.now), func() {
		if w.now < k.cutUntil {
			s.hearLast(ev)
			return
		}
		s.hear(ev)
	})
}

// dial opens the stream, and opens it again whenever the node has gone away.
func (s *lockSession) dial() {
	k, w := s.holder, s.holder.all.w
	if s.closed || k.gone || k.frozen {
		return
	}
	if w.now < k.cutUntil {
		w.after(k.cutUntil-w.now, s.dial)
		return
	}
	s.call = w.ask(w.hosts[k.host], s.ask, func(c *Call) {
		f := c.Fault()
		if f == nil || c.Lost {
			w.after(200*time.Millisecond, s.dial)
			return
		}
		switch f.Code {
		case core.CodeNo, core.CodeNoQuorum, core.CodeTimeout, core.CodeBusy, core.CodeTaskLost:
		default:
			w.fail("clients get sensible answers", "%T: %d %s", c.Body, f.Code, f)
		}
		s.hearLast(hold.Lost{Fault: f})
	})
	s.call.each = func(body any) {
		if v, is := body.(locks.View); is && v.Held && !s.closed {
			s.promised(v)
			ev := hold.Granted{Fence: v.Fence, Left: v.Left, Confirm: v.Confirm, Yield: v.Yield}
			if !k.options.Remote && k.zero%2 == 0 {
				ev.Until = k.clock().Add(v.Until.Sub(w.hosts[k.host].clock())) // it reads the node's clock
			}
			s.hear(ev)
		} else if is && !s.closed {
			s.hear(hold.Queued{})
		}
	}
}

// promised checks that no other client has a lease of the same lock. This is stricter than
// that no two work: a command may take until the end of its lease to stop.
func (s *lockSession) promised(v locks.View) {
	k, w := s.holder, s.holder.all.w
	until := w.hosts[k.host].when(v.Until)
	if until <= w.now {
		return
	}
	if s.until = max(s.until, until); s.since == 0 {
		s.tenure.Fence = v.Fence
	}
	if k.all.onPromise != nil {
		k.all.onPromise(s, v.Fence, v.Until)
	}
	w.referee.check("no two have one lock", w.referee.locks.hold(w.now, lockHolder{
		name: lockName(s.ask), session: s.ask.Session, host: k.host, shared: s.ask.Leader, fence: v.Fence, until: s.until,
	}))
}

func (k *holder) renew(f hold.Renew) {
	s, w := k.session, k.all.w
	s.ready = f.Ready
	k.travel(func() {
		w.ask(w.hosts[k.host], locks.Renew{Session: s.ask.Session, Ready: f.Ready}, func(c *Call) {
			if v, is := c.Answer().(locks.View); is && v.Held && !s.closed {
				s.promised(v)
				s.hear(hold.Renewed{Sent: f.Sent, Fence: v.Fence, Left: v.Left, Yield: v.Yield})
			}
		})
	})
}

// release ends the session, and gives up waiting for the node after five seconds.
func (k *holder) release(f hold.Release) {
	s, w := k.session, k.all.w
	s.closed, k.session = true, nil
	w.referee.locks.release(s.ask.Session)
	over := false
	finish := func() {
		if !over {
			over = true
			s.close()
			s.report()
			k.later(0, hold.Released{})
		}
	}
	w.after(5*time.Second, finish)
	k.travel(func() {
		w.ask(w.hosts[k.host], locks.End{Session: s.ask.Session, Reason: f.Reason}, func(c *Call) {
			if !c.Lost && c.Fault() == nil {
				s.tenure.Freed = w.now
			}
			finish()
		})
	})
}

// close closes the stream.
func (s *lockSession) close() {
	w := s.holder.all.w
	s.closed = true
	w.referee.locks.release(s.ask.Session)
	if s.call != nil {
		w.leave(s.call)
	}
}

func (s *lockSession) worked() { s.since = s.holder.all.w.now }

func (s *lockSession) stopped() {
	if s != nil {
		s.tenure.Ended = s.holder.all.w.now
	}
}

// report shows the observer how the session had the lock, if its command ran.
func (s *lockSession) report() {
	if watch := s.holder.all.w.options.Watch; watch != nil && s.since != 0 {
		watch(Seen{Asked: s.asked, Answered: s.since, Body: s.ask, Answer: s.tenure})
	}
}
