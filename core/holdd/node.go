package holdd

import (
	"context"
	"errors"
	"net"
	"net/http/httptrace"
	"strconv"
	"syscall"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/hold"
)

// answerWithin is how long the node may take to answer. A lock that is not
// released in that time ends with its lease.
const answerWithin = 5 * time.Second

// node is the holder's connection with its node.
type node struct {
	brief   *client.Client // for single requests; it does not wait for a node that is away
	conn    syscall.Conn   // the session's stream, if it is local; closing it releases the lock
	session string         // empty: none is open
	hangUp  context.CancelFunc

	// A node of hb 0.2 or earlier answers no renewals. The last line of its stream
	// stands in for them.
	older   bool
	fence   core.Fence
	expires core.Instant
}

// inSession has the goroutine of Run call f, unless the session has ended by then.
func (h *holder) inSession(session string, f func()) {
	h.post(func() {
		if h.node.session == session {
			f()
		}
	})
}

func (h *holder) acquire() {
	n := &h.node
	want := h.Request
	want.Session = api.MintSession()
	if n.older {
		want = want.ForOlderNode()
	}
	ctx, hangUp := context.WithCancel(h.ctx)
	n.session, n.hangUp, n.fence = want.Session, hangUp, 0
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		h.inSession(want.Session, func() { h.connected(got.Conn) })
	}})
	go func() {
		err := h.Client.Lock(ctx, want, func(l *api.Lock) error {
			received := now()
			h.inSession(want.Session, func() { h.granted(l, received) })
			return nil
		})
		h.inSession(want.Session, func() { h.streamEnded(err) })
	}()
}

func (h *holder) granted(l *api.Lock, received core.Instant) {
	fence, left, held := leaseOf(l)
	if !held {
		return
	}
	if h.node.fence, h.node.expires = fence, l.Instant(); h.Options.Remote {
		h.node.expires = received.Add(left)
	}
	h.step(hold.Granted{Fence: fence, Left: left})
}

func (h *holder) streamEnded(err error) {
	var f *core.Fault
	switch {
	case err == nil:
		f = core.Faultf(core.CodeInternal, "the node has ended the lock without a reason")
	case !errors.As(err, &f):
		f = core.Faultf(core.CodeInternal, "the node has ended the lock: %v", err)
	case client.IsOlder(f) && !h.node.older && !h.Request.NeedsReady:
		h.meetOlder()
		h.node.hangUp()
		h.acquire()
		return
	case client.IsOlder(f):
		f = core.Faultf(core.CodeInternal, "%s", f.Message).WithHint("%s", f.Hint) // not a conflict
	}
	h.step(hold.Lost{Fault: f})
}

func (h *holder) meetOlder() {
	if !h.node.older && h.Options.Remote {
		h.Note(hold.Note{Warn: true, Text: "the node runs an older hb: if the connection breaks, another client can get the lock while the command still runs"})
	}
	h.node.older = true
}

func (h *holder) renew(f hold.Renew) {
	n := &h.node
	if n.older {
		if n.fence != 0 {
			h.answer(hold.Renewed{Sent: f.Sent, Fence: n.fence, Left: n.expires.Sub(f.Sent)})
		}
		return
	}
	renewal := api.LockRenewal{Session: n.session, Ready: f.Ready}
	go func() {
		ctx, cancel := context.WithTimeout(h.ctx, answerWithin)
		defer cancel()
		l, err := n.brief.RenewLock(ctx, renewal)
		h.inSession(renewal.Session, func() {
			if client.IsOlder(err) {
				h.meetOlder()
				h.renew(f)
				h.step(hold.Tick{})
			} else if fence, left, held := leaseOf(l); held { // otherwise the stream tells, or the lease ends
				h.step(hold.Renewed{Sent: f.Sent, Fence: fence, Left: left, Yield: l.Yield})
			}
		})
	}()
}

func leaseOf(l *api.Lock) (fence core.Fence, left time.Duration, held bool) {
	if l == nil || !l.Held || l.Fence == nil || l.Left == nil {
		return 0, 0, false
	}
	n, err := strconv.ParseUint(*l.Fence, 10, 64)
	return core.Fence(n), time.Duration(*l.Left * float64(time.Second)), err == nil
}

// release ends the session, and answers once the log has that, so that whoever asks
// after hb has exited gets the lock.
func (h *holder) release(reason string) {
	n := &h.node
	session, hangUp := n.session, n.hangUp
	if n.session = ""; n.older || !h.Request.Service {
		reason = ""
	}
	go func() {
		ctx, cancel := context.WithTimeout(h.ctx, answerWithin)
		defer cancel()
		// After an error the lock ends with the stream, or with its lease.
		_ = n.brief.ReleaseLockFor(ctx, session, reason)
		hangUp()
		h.post(func() { h.step(hold.Released{}) })
	}()
}

// connected hands a new connection of the stream to the watchdog: if this process is
// killed, the node must not see the stream end while the command runs.
func (h *holder) connected(conn net.Conn) {
	local, ok := conn.(*net.UnixConn)
	if !ok {
		return
	}
	h.node.conn = local
	if w := h.processes.running[hold.Command]; w != nil {
		w.KeepOpen(local)
	}
}

// withSessions calls f with the sessions of the lock; with none if the node does not say.
func (h *holder) withSessions(f func([]api.LockSession)) {
	session := h.node.session
	go func() {
		ctx, cancel := context.WithTimeout(h.ctx, answerWithin)
		defer cancel()
		var sessions []api.LockSession
		if list, err := h.node.brief.Locks(ctx); err == nil {
			for _, l := range list.Locks {
				if l.Name == h.Request.Name {
					sessions = l.Sessions
				}
			}
		}
		h.inSession(session, func() { f(sessions) })
	}()
}

func (h *holder) findHolders() {
	h.withSessions(func(sessions []api.LockSession) {
		var holders []string
		for _, s := range sessions {
			if s.Held && s.Session != h.node.session {
				holders = append(holders, s.Node)
			}
		}
		if h.node.fence == 0 {
			h.Impatient(holders)
		}
	})
}

func (h *holder) findPreferred() {
	h.withSessions(func(sessions []api.LockSession) {
		waits := false
		for _, s := range sessions {
			switch {
			case s.Held && (s.Node == h.Options.Prefer || s.Moved):
				return
			case s.Node == h.Options.Prefer && (s.Ready == nil || *s.Ready):
				waits = true
			}
		}
		if waits {
			h.step(hold.Preferred{})
		}
	})
}
