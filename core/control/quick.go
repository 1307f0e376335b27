package control

import (
	"bufio"
	"bytes"
	"context"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"time"
)

const (
	// quickBuffer is the longest request that is served quickly, head and body.
	quickBuffer = 4 << 10
	// lastWords is how long an answer may take to leave once the server is closed.
	lastWords = time.Second
)

// quickLines are the first lines of the requests that come by the thousand. None of them
// may wait for more than the log does: nobody sees meanwhile whether the client is there.
var quickLines = map[string]string{
	"POST /v1/log HTTP/1.1":    "POST /v1/log",
	"POST /v1/values HTTP/1.1": "POST /v1/values",
	"GET /v1/leader HTTP/1.1":  "GET /v1/leader",
}

// Quicken puts a short cut in front of a server that serves NewServer's handler of the
// same node, behind Limit. net/http takes for each request a goroutine that watches over
// the connection, a context, deadlines and maps of headers: with many clients that is a
// quarter of the processor time of a commit. A connection begins with a loop that knows
// quickLines, each whole in one read. With the first thing that is anything else it goes
// over to the server, with what was read, and stays there.
//
// The server must have an ErrorLog. Goroutines are begun with spawn, and end soon after
// the listener is closed.
func Quicken(s *http.Server, b Backend, l net.Listener, spawn func(func())) net.Listener {
	ctx, stop := context.WithCancel(context.Background())
	q := &quick{Listener: l, server: s, routes: server{b}.routes(), passed: make(chan passed), ctx: ctx, stop: stop, spawn: spawn}
	spawn(q.accept)
	return q
}

// quick is the listener of what is left to the server.
type quick struct {
	net.Listener // where all come from
	server       *http.Server
	routes       map[string]route
	passed       chan passed
	ctx          context.Context // ends when the listener is closed
	stop         func()
	spawn        func(func())
}

// passed is what Accept gives.
type passed struct {
	conn net.Conn
	err  error
}

// Accept waits for a connection that is not, or no longer, served quickly.
func (q *quick) Accept() (net.Conn, error) {
	select {
	case p := <-q.passed:
		return p.conn, p.err
	case <-q.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close ends the listener, and every connection once it has the answer that it waits for.
func (q *quick) Close() error {
	q.stop()
	return q.Listener.Close()
}

// accept takes connections; an error is for the server to judge, which asks again when it
// takes it for a passing one.
func (q *quick) accept() {
	for q.ctx.Err() == nil {
		conn, err := q.Listener.Accept()
		if err != nil {
			q.pass(nil, err)
			continue
		}
		q.spawn(func() {
			c := conn.(*limitedConn)
			if c.place != ordinary || q.serve(c) {
				q.pass(c, nil)
			} else {
				c.Close()
			}
		})
	}
}

// pass leaves a connection, or an error, to the server.
func (q *quick) pass(conn net.Conn, err error) {
	select {
	case q.passed <- passed{conn, err}:
	case <-q.ctx.Done():
		if conn != nil {
			conn.Close()
		}
	}
}

// serve answers requests until something else comes, which is left in conn.unread; false
// when the connection is over.
func (q *quick) serve(conn *limitedConn) (goesOn bool) {
	defer context.AfterFunc(q.ctx, func() {
		conn.SetReadDeadline(time.Unix(1, 0))
		conn.SetWriteDeadline(time.Now().Add(lastWords))
	})()
	defer func() {
		if broken := recover(); broken != nil { // as the server would have it
			q.server.ErrorLog.Printf("panic serving a request: %v\n%s", broken, debug.Stack())
			goesOn = false
		}
	}()
	ctx := context.WithValue(context.Background(), callerKey{}, conn.caller)
	room, in := make([]byte, quickBuffer), bufio.NewReaderSize(nil, quickBuffer)
	var out []byte
	var until time.Time // when whoever says nothing, or reads nothing, is hung up on
	bear := func(limit time.Duration) {
		if now := time.Now(); limit > 0 && until.Sub(now) < limit { // not for each request
			until = now.Add(2 * limit)
			conn.SetDeadline(until)
		}
	}
	bear(q.server.ReadHeaderTimeout)
	for posted := false; q.ctx.Err() == nil; {
		n, err := conn.Read(room)
		if err != nil {
			return false
		}
		bear(q.server.IdleTimeout)
		for unread := room[:n]; len(unread) > 0; {
			if posted { // some clients end a body with a line break (RFC 9112, section 2.2)
				if unread = bytes.TrimLeft(unread, "\r\n"); len(unread) == 0 {
					break
				}
			}
			r, size := quickRequest(unread, in)
			may := false
			if r != nil {
				r, may = q.routes[r.Pattern].right.admit(r.WithContext(ctx))
			}
			if !may {
				conn.unread = unread
				conn.SetDeadline(time.Time{})
				return q.ctx.Err() == nil
			}
			status, body := q.routes[r.Pattern].handle.(handler).answer(r)
			out = appendAnswer(out[:0], status, body)
			if _, err := conn.Write(out); err != nil {
				return false
			}
			unread, posted = unread[size:], r.Method == http.MethodPost
		}
	}
	return false
}

// quickRequest reads the request at the beginning of b, through in; nil unless it is one
// of quickLines, there to its end, and wants nothing but an answer. Pattern is its route.
func quickRequest(b []byte, in *bufio.Reader) (r *http.Request, size int) {
	line, _, _ := bytes.Cut(b, []byte("\r\n"))
	pattern, known := quickLines[string(line)]
	head := bytes.Index(b, []byte("\r\n\r\n")) + 4
	if !known || head < 4 {
		return nil, 0
	}
	in.Reset(bytes.NewReader(b[:head]))
	r, err := http.ReadRequest(in)
	if err != nil || r.Host == "" || r.Close || r.ContentLength < 0 || int64(len(b)-head) < r.ContentLength || r.Header["Expect"] != nil {
		return nil, 0
	}
	size = head + int(r.ContentLength)
	r.Pattern, r.Body = pattern, http.NoBody
	if size > head {
		r.Body = body{bytes.NewReader(b[head:size])}
	}
	return r, size
}

// body is one that has come.
type body struct{ *bytes.Reader }

// Close does nothing.
func (body) Close() error { return nil }

// appendAnswer writes a response as net/http would.
func appendAnswer(b []byte, status int, body []byte) []byte {
	b = append(b, "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(status), 10)
	b = append(append(b, ' '), http.StatusText(status)...)
	b = append(b, "\r\nContent-Type: application/json\r\nContent-Length: "...)
	b = strconv.AppendInt(b, int64(len(body)), 10)
	b = append(b, "\r\nDate: "...)
	b = time.Now().UTC().AppendFormat(b, http.TimeFormat)
	b = append(b, "\r\n\r\n"...)
	return append(b, body...)
}
