package control

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"hb/core"
	"hb/core/api"
)

const (
	// spares are the connections beyond the limit whose request is not known yet. It then finds another place,
	// or is told that the node is busy. Only clients that send nothing keep a spare. If they keep all of them
	// for spareWait, each further client takes the spare of the one that has been silent the longest.
	spares    = 16
	spareWait = time.Second
	// turnAwayLimit bounds a write of Accept. The socket's buffer is empty, so the write should not block.
	turnAwayLimit = 100 * time.Millisecond
)

// errFull returns the error for a client that exceeds the limit on connections.
func (l *Listener) errFull() *core.Fault {
	return core.Faultf(core.CodeBusy, "too many connections to the node (limit %d clients, and fewer for one user)", l.most).
		WithHint("try again, or end some of them: ss -xp shows the processes").WithCause(api.CauseNodeFull)
}

// hear notes that a connection has sent a request. It reports false if it was evicted before.
func (l *Listener) hear(c *limitedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removeSilent(c)
	return l.conns[c]
}

// removeSilent takes a connection off the list of silent ones. l.mu must be held.
func (l *Listener) removeSilent(c *limitedConn) {
	if i := slices.Index(l.silent, c); i >= 0 {
		l.silent = slices.Delete(l.silent, i, i+1)
	}
}

// evictSilent evicts the spare connection that has waited longest for a request, if any.
func (l *Listener) evictSilent() {
	l.mu.Lock()
	if len(l.silent) == 0 {
		l.mu.Unlock()
		return
	}
	oldest := l.silent[0]
	l.remove(oldest) // first, so that a request that arrives now is not served as well as refused
	l.mu.Unlock()
	l.turnAway(oldest.Conn)
}

// turnAwaySoon is turnAway once the client has begun to send. Otherwise its write would fail, and it would
// never read the answer. Only so many clients are waited for at a time, because each keeps a file open.
func (l *Listener) turnAwaySoon(conn net.Conn) {
	if l.leaving.Add(1) > spares {
		l.leaving.Add(-1)
		l.turnAway(conn)
		return
	}
	go func() {
		defer l.leaving.Add(-1)
		// Whatever comes of the wait, the answer is the same.
		_ = conn.SetReadDeadline(time.Now().Add(spareWait))
		_, _ = conn.Read(make([]byte, 1))
		l.turnAway(conn)
	}()
}

// turnAway tells a client that the node is busy, without reading its request, and hangs up.
func (l *Listener) turnAway(conn net.Conn) {
	status, body := refusal(l.errFull())
	response := &http.Response{
		StatusCode:    status,
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        http.Header{"Content-Type": {"application/json"}},
		ContentLength: int64(len(body)),
		Body:          io.NopCloser(bytes.NewReader(body)),
		Close:         true,
	}
	var b bytes.Buffer
	_ = response.Write(&b) // a buffer takes everything

	// Each error here means that the client has gone.
	_ = conn.SetWriteDeadline(time.Now().Add(turnAwayLimit))
	_, _ = conn.Write(b.Bytes())
	_ = conn.Close()
}
