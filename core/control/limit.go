package control

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"hb/core"
	"hb/core/api"
)

const (
	// spare are the connections kept for refusing: one more client is told that
	// the node is busy. Whoever comes when these are taken, too, is hung up on.
	spare = 16
	// bodyLimit is how long a client may take for a request's body, answerLimit to read
	// an answer, which somebody may look at a page at a time.
	bodyLimit   = 30 * time.Second
	answerLimit = 5 * time.Minute
)

// Limit makes a server serve at most so many connections of a listener at a
// time, and tell whoever comes then to try again. Hundreds of clients that hang
// or never read would otherwise take every file that the node may open, its
// disk's and its tasks' included.
//
// Who judges each new connection, and again at Rejudge. An eighth of the
// places is for those who may do everything, nobody else has more than three quarters of
// them alone, and who may do nothing has none. Nil: all are alike, and may do nothing that
// takes a right.
func Limit(s *http.Server, l net.Listener, most int, who func(net.Conn) Caller) *Listener {
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		c := conn.(*limitedConn)
		return context.WithValue(context.WithValue(ctx, connKey{}, c), callerKey{}, c.caller)
	}
	inner := s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if callerOf(r.Context()).crowded {
			w.Header()["Connection"] = []string{"close"}
			refuse(w, core.Faultf(core.CodeBusy, "the node already serves %d clients, the most that it can, or too many of them are yours", most).
				WithHint("try again, or end some of them: ss -xp shows the processes"))
			return
		}
		inner.ServeHTTP(w, r)
	})
	return &Listener{Listener: l, most: most, who: who, of: map[string]int{}, conns: map[*limitedConn]bool{}}
}

// Listener accepts no more connections than there are places.
type Listener struct {
	net.Listener
	most int
	who  func(net.Conn) Caller

	mu     sync.Mutex
	open   int                   // places that are taken
	of     map[string]int        // of these by whom
	spared int                   // those without
	conns  map[*limitedConn]bool // that have a place
}

// Accept waits for a connection for which there is room.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c, right := &limitedConn{Conn: conn, of: l}, Admin
		if l.who != nil {
			c.caller = l.who(conn)
			right = c.caller.Right
		}
		if l.admit(c, right) {
			if c.caller.frugal {
				shrinkBuffer(conn)
			}
			return c, nil
		}
		conn.Close()
	}
}

// admit gives a connection its place, or a spare one to be refused in; false: there is
// neither.
func (l *Listener) admit(c *limitedConn, right Right) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	who := c.caller.Who
	c.caller.crowded = right > Nothing &&
		(l.open >= l.most || right < Admin && (l.open >= l.most-l.most/8 || l.of[who] >= max(1, l.most*3/4)))
	if c.spare = c.caller.crowded || right == Nothing; !c.spare {
		l.open++
		l.of[who]++
		c.caller.frugal = right < Admin && l.of[who] > buffered
		l.conns[c] = true
		return true
	}
	if l.spared >= spare {
		return false
	}
	l.spared++
	return true
}

// limitedConn gives its place back when it is closed.
type limitedConn struct {
	net.Conn
	of     *Listener
	caller Caller
	spare  bool
	unread []byte // what Quicken has read of it
	once   sync.Once
	use    use
}

// Read gives first what was read already.
func (c *limitedConn) Read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Close closes the connection.
func (c *limitedConn) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() {
		l := c.of
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.spare {
			l.spared--
			return
		}
		l.open--
		delete(l.conns, c)
		if l.of[c.caller.Who]--; l.of[c.caller.Who] == 0 {
			delete(l.of, c.caller.Who)
		}
	})
	return err
}

// whole has a handler's requests read to their end, of maxBody at most, before it gets
// them, and not wait for a body that does not come. Uploads are read by their handlers.
func whole(inner http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.SetWriteDeadline(time.Time{}) // that of the answer before, on the same connection
		if r.ContentLength != 0 && r.URL.Path != filesPath && r.URL.Path != deltaPath {
			_ = control.SetReadDeadline(time.Now().Add(bodyLimit)) // without one it is only not hurried
			var b bytes.Buffer
			limit := int64(maxBody)
			if r.URL.Path == batchPath {
				limit = api.MaxScheduleBatch
			}
			if n := r.ContentLength; n > 0 && n <= limit {
				b.Grow(int(n) + bytes.MinRead) // or it would be copied as it grows
			}
			_, err := b.ReadFrom(http.MaxBytesReader(w, r.Body, limit))
			if err != nil { // the deadline stays, since net/http reads the rest of the body
				if !errors.As(err, new(*http.MaxBytesError)) {
					err = core.Faultf(core.CodeUsage, "the connection broke before the request was complete: %v", err)
				}
				refuse(w, err)
				return
			}
			_ = control.SetReadDeadline(time.Time{}) // what follows may be a stream that is followed for days
			r.Body = io.NopCloser(&b)
		}
		inner.ServeHTTP(w, r)
	})
}
