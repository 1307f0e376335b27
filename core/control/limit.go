package control

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hb/netutil"
)

const (
	// A full node serves a fraction of its limit as short requests in addition, and at least spares.
	briefShare = 4
	// bodyLimit is how long a client may take for a request's body, answerLimit to read
	// an answer, which somebody may look at a page at a time.
	bodyLimit   = 30 * time.Second
	answerLimit = 5 * time.Minute
)

// A place is a kind of room for a connection.
type place int

const (
	spare    place = iota // until the request is known, and to be refused in
	brief                 // for one short request
	ordinary              // for any request
	session               // for the stream of a lock
	renewal               // for renewals and releases: a user has one for each stream of a lock
	places
)

// placeFor returns the place that a request should have.
func placeFor(r *http.Request, c Caller) place {
	if r.Method == http.MethodPost && c.Right >= Submit {
		switch r.URL.Path {
		case "/v1/locks", "/v1/leader/run":
			return session
		case "/v1/locks/renew", "/v1/locks/release":
			return renewal
		}
	}
	return ordinary
}

// isShort reports whether a request is one that a full node still serves. These wait for no task, and
// are what an administrator needs to see the load and to end it.
func isShort(r *http.Request) bool {
	task, aboutTask := strings.CutPrefix(r.URL.Path, "/v1/tasks/")
	if r.Method == http.MethodPost {
		return aboutTask && (strings.HasSuffix(task, "/cancel") || strings.HasSuffix(task, "/cancel-queued"))
	}
	switch r.URL.Path {
	case "/v1/status", "/v1/problems", "/v1/members", "/v1/leader", "/v1/voters", "/v1/caller", "/v1/tasks", "/v1/locks", "/v1/schedules":
		return true
	}
	showsTask := aboutTask && !strings.Contains(task, "/")
	return showsTask || strings.HasPrefix(r.URL.Path, "/v1/schedules/") // a task's name is first tried as a schedule's
}

// Limit makes a server serve at most so many connections of a listener at a
// time, and tell whoever comes then to try again. Hundreds of clients that hang
// or never read would otherwise take every file that the node may open, its
// disk's and its tasks' included.
//
// Who judges each new connection, and again at Rejudge. An eighth of the
// places is for those who may do everything, nobody else has more than three quarters of
// them alone, and who may do nothing has none. Nil: all are alike, and may do nothing that
// takes a right.
//
// Each stream of a lock gives its user one more place, so that a full node still renews the locks
// that it has granted.
func Limit(s *http.Server, l net.Listener, most int, who func(net.Conn) Caller) *Listener {
	limited := &Listener{Listener: l, most: most, who: who, of: map[string][places]int{}, streams: map[string]int{}, conns: map[*limitedConn]bool{}}
	limited.freed = make(chan struct{}, 1)
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		c := conn.(*limitedConn)
		return context.WithValue(context.WithValue(ctx, connKey{}, c), callerKey{}, c.caller)
	}
	rights := sync.OnceValue(newRightsTable) // most nodes are never full
	inner := s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connKey{}).(*limitedConn)
		if !limited.hear(c) {
			panic(http.ErrAbortHandler) // it has been told that the node is busy
		}
		want := placeFor(r, c.caller)
		placed := limited.move(c, want, ordinary)
		if !placed || want == session {
			w.Header()["Connection"] = []string{"close"}
		}
		isServed := placed || want == renewal || isShort(r) && limited.move(c, brief)
		if !isServed {
			if needed := rights().rightFor(r); c.right < needed {
				deny(w, r, needed) // a client that is told to try again would wait in vain
			} else {
				refuseUnread(w, r, limited.errFull())
			}
			return
		}
		if want == session {
			limited.countStream(c.caller.Who, 1)
			defer limited.countStream(c.caller.Who, -1)
		}
		inner.ServeHTTP(w, r)
	})
	return limited
}

// Listener accepts no more connections than there are places.
type Listener struct {
	net.Listener
	leaving atomic.Int32 // the clients that turnAwaySoon waits for
	// Sessions is how many streams of locks it serves in addition. Further ones take the
	// places of clients. It must be set before the first Accept.
	Sessions int

	most int
	who  func(net.Conn) Caller

	freed chan struct{} // see wake
	stuck bool          // the last wait for a place was in vain; only Accept uses it

	mu      sync.Mutex
	taken   [places]int
	of      map[string][places]int // by user
	streams map[string]int         // of locks, by user
	conns   map[*limitedConn]bool  // that are open
	silent  []*limitedConn         // the spares that have sent no request, oldest first
}

// Accept waits for a connection for which there is room.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		conn, err := netutil.Accept(l.Listener)
		if err != nil {
			return nil, err
		}
		c := &limitedConn{Conn: conn, of: l, right: Admin}
		if l.who != nil {
			c.caller = l.who(conn)
			c.right = c.caller.Right
		}
		if l.admit(c) || l.admitSoon(c) {
			l.stuck = false
		} else {
			l.evictSilent()
			if !l.admit(c) {
				l.turnAwaySoon(conn)
				continue
			}
		}
		if c.caller.frugal {
			shrinkBuffer(conn)
		}
		return c, nil
	}
}

// admitSoon is admit within spareWait. A burst of clients takes all spares, but only for a moment. If the
// spares are held for longer, it does not wait again, because clients that have a place may be next.
func (l *Listener) admitSoon(c *limitedConn) bool {
	limit := time.After(spareWait)
	for !l.stuck {
		select {
		case <-l.freed:
			if l.admit(c) {
				return true
			}
		case <-limit:
			l.stuck = true
		}
	}
	return false
}

// admit gives a new connection a place, and reports whether there was one.
func (l *Listener) admit(c *limitedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range []place{ordinary, renewal, spare} {
		if l.isFree(p, c) {
			c.place, l.conns[c] = p, true
			l.count(c, 1)
			if p == spare {
				l.silent = append(l.silent, c)
			}
			own := l.of[c.caller.Who]
			c.caller.frugal = c.right < Admin && own[ordinary]+own[session]+own[renewal] > buffered
			return true
		}
	}
	return false
}

// move gives an open connection the first of some places that is free. If none is, it
// reports false, and the connection stays where it is.
func (l *Listener) move(c *limitedConn, to ...place) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range to {
		if p == c.place {
			return true
		}
		if l.conns[c] && l.isFree(p, c) {
			l.count(c, -1)
			c.place = p
			l.count(c, 1)
			l.wake()
			return true
		}
	}
	return false
}

// isFree reports whether a connection could take a place. l.mu must be held.
func (l *Listener) isFree(p place, c *limitedConn) bool {
	own, all := l.of[c.caller.Who][p], l.taken[p]
	switch {
	case p == spare:
		return all < spares
	case c.right == Nothing:
		return false
	case p == session:
		return all < l.Sessions
	case p == renewal:
		return own < l.streams[c.caller.Who]
	}
	most := l.most
	if p == brief {
		most = max(spares, l.most/briefShare)
	}
	return all < most && (c.right >= Admin || all < most-most/8 && own < max(1, most*3/4))
}

// count adds n to the counts of a connection's place. l.mu must be held.
func (l *Listener) count(c *limitedConn, n int) {
	own := l.of[c.caller.Who]
	own[c.place] += n
	l.taken[c.place] += n
	if l.of[c.caller.Who] = own; own == [places]int{} {
		delete(l.of, c.caller.Who)
	}
}

func (l *Listener) countStream(who string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.streams[who] += n; l.streams[who] == 0 {
		delete(l.streams, who)
	}
}

// limitedConn gives its place back when it is closed.
type limitedConn struct {
	net.Conn
	of     *Listener
	caller Caller
	right  Right // by which it gets places
	place  place // guarded by of.mu
	use    use
}

// Close closes the connection.
func (c *limitedConn) Close() error {
	err := c.Conn.Close()
	l := c.of
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(c)
	l.wake()
	return err
}

// remove frees the place of a connection, if it still has one. l.mu must be held.
func (l *Listener) remove(c *limitedConn) {
	if l.conns[c] {
		delete(l.conns, c)
		l.count(c, -1)
		l.removeSilent(c)
	}
}

// wake tells Accept that a place has become free.
func (l *Listener) wake() {
	select {
	case l.freed <- struct{}{}:
	default:
	}
}
