package control

import (
	"context"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Package net/http cancels a request as soon as it reads the end of the connection. That is right for a
// client that has waited and given up. But some clients close or half-close their socket right after
// sending, and they still want their request carried out.
const (
	// A client that closes within promptClose has not waited for an answer. Its change gets closedTime.
	promptClose = 20 * time.Millisecond
	closedTime  = time.Second
	// A half-close after promptHalfClose is how a proxy passes on that its client has gone.
	promptHalfClose = 500 * time.Millisecond
	// lingerLimit bounds every request whose connection has ended.
	lingerLimit = 30 * time.Second
	// hangUpPoll is how often a half-closed socket is checked.
	hangUpPoll = 50 * time.Millisecond
)

// A Change is a request that must not take effect long after its client has hung up, because it could
// then undo a later one.
type Change struct {
	conn    net.Conn
	arrived time.Time
}

type changeKey struct{}

// ChangeOf returns the Change of a request's context. It is nil for reads, releases and cancellations.
func ChangeOf(ctx context.Context) *Change {
	c, _ := ctx.Value(changeKey{}).(*Change)
	return c
}

// Age returns how long ago the server read the request.
func (c *Change) Age() time.Duration { return time.Since(c.arrived) }

// HungUp reports whether the client has closed its socket. It does not block.
func (c *Change) HungUp() bool { return hungUp(c.conn) }

// hungUp reports whether a Unix socket is closed in both directions.
func hungUp(conn net.Conn) bool { return pollEnd(conn)&unix.POLLHUP != 0 }

// pollEnd returns the events by which a socket reports the end of either direction.
func pollEnd(conn net.Conn) int16 {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return 0
	}
	fds := [1]unix.PollFd{{Events: unix.POLLRDHUP}}
	raw, err := socket.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			fds[0].Fd = int32(fd)
			_, _ = unix.Poll(fds[:], 0) // a signal interrupts it only if there is no event
		})
	}
	if err != nil { // the server has closed it
		return unix.POLLHUP
	}
	return fds[0].Revents
}

// isRelease reports whether a route only ends the one thing that it names, so that it is never too late.
func isRelease(pattern string) bool {
	switch pattern {
	case "POST /v1/locks/release", "POST /v1/tasks/{id}/cancel", "POST /v1/tasks/{id}/cancel-queued", "POST /v1/tokens/{id}/revoke":
		return true
	}
	return false
}

// A hangUpRule says what becomes of a route's requests when their connection ends.
type hangUpRule struct {
	release bool // they go on
	change  bool // they have a Change
	stream  bool // they end at once
}

func hangUpRuleOf(pattern string, r route) hangUpRule {
	rule := hangUpRule{release: isRelease(pattern)}
	writes := strings.HasPrefix(pattern, "POST ") && r.right >= Submit
	rule.change = writes && !rule.release
	switch r.handle.(type) {
	case handler, lister:
	default:
		rule.stream = rule.change // a lock or an upload must not outlive its client
	}
	return rule
}

// apply returns a handler whose requests follow the rule.
func (rule hangUpRule) apply(inner http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		c, limited := ctx.Value(connKey{}).(*limitedConn)
		if !limited {
			inner.ServeHTTP(w, r)
			return
		}
		arrived := time.Now()
		if rule.change {
			ctx = context.WithValue(ctx, changeKey{}, &Change{conn: c.Conn, arrived: arrived})
		}
		if _, socket := c.Conn.(*net.UnixConn); socket && !rule.stream {
			detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
			defer cancel()
			ended := rule.change && pollEnd(c.Conn) != 0 // a busy server may notice that much later
			stop := context.AfterFunc(ctx, func() {
				age := time.Since(arrived)
				if ended {
					age = 0
				}
				rule.linger(detached, c.Conn, age)
				cancel()
			})
			defer stop()
			ctx = detached
		}
		inner.ServeHTTP(w, r.WithContext(ctx))
	})
}

// linger returns when a request is done or must be cancelled. Its client stopped sending at the given age.
func (rule hangUpRule) linger(ctx context.Context, conn net.Conn, age time.Duration) {
	unattended := rule.change && age < promptClose && hungUp(conn)
	for waited := time.Duration(0); waited < lingerLimit; waited += hangUpPoll {
		switch {
		case rule.release:
		case unattended && waited < closedTime:
		case age >= promptHalfClose || hungUp(conn):
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(hangUpPoll):
		}
	}
}
