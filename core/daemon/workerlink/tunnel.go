package workerlink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"

	"hb/core"
	"hb/core/node/status"
	"hb/netutil/stream"
)

const (
	// maxTunnels limits the tunnels of one worker through a member.
	maxTunnels = 96
	// tunnelTimeout is how long a worker waits for a relay's answer.
	tunnelTimeout = 10 * time.Second
	// tunnelLinger is how long one direction of a tunnel may go on after the other has ended.
	tunnelLinger = 5 * time.Second
)

// A tunnelAnswer is the byte with which a relay answers the request for a tunnel. All but
// tunnelOpen are errors.
type tunnelAnswer byte

const (
	tunnelOpen tunnelAnswer = iota
	tunnelNoMember
	tunnelRefused
	tunnelUnreachable
	tunnelTooMany
)

// Error implements error.
func (a tunnelAnswer) Error() string {
	switch a {
	case tunnelNoMember:
		return "the relay knows no such member"
	case tunnelRefused:
		return "the member refuses the relay's connection, so its node does not run"
	case tunnelUnreachable:
		return "the relay does not reach the member"
	case tunnelTooMany:
		return "this worker, or its pool, has too many tunnels through the relay"
	}
	return fmt.Sprintf("the relay answers %d", byte(a))
}

// requestTunnel asks the member at the other end of g to join it to the port of another.
func requestTunnel(ctx context.Context, g stream.Guest, to core.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, tunnelTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = g.Close() })
	var answer [1]byte
	err := writeHead(g, head{forTunnel, uint64(to)})
	if err == nil {
		_, err = io.ReadFull(g, answer[:])
	}
	switch {
	case !stop():
		return errors.New("the relay does not answer")
	case err != nil:
		return errors.New("the relay has closed the connection")
	case tunnelAnswer(answer[0]) != tunnelOpen:
		return tunnelAnswer(answer[0])
	}
	return nil
}

// relay joins a worker's connection to the port of a member, and returns when that tunnel ends.
func (h *Hub) relay(ctx context.Context, c *conn, to core.NodeID) {
	answer := func(a tunnelAnswer) { _, _ = c.Write([]byte{byte(a)}) } // the worker notices a failure
	// A tunnel has two sockets, so it takes a second place in its pool.
	second := &conn{Guest: c.Guest, who: c.who, cancel: c.cancel}
	if !h.addTunnel(c) {
		answer(tunnelTooMany)
		return
	}
	defer h.removeTunnel(second)
	if h.admit(ctx, second, c.pool.name) != nil {
		answer(tunnelTooMany)
		return
	}
	addr, ok := h.memberAddr(ctx, to)
	if !ok {
		answer(tunnelNoMember)
		return
	}
	onward, err := stream.DialTCP(ctx, addr)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		answer(tunnelRefused)
	case err != nil:
		answer(tunnelUnreachable)
	default:
		answer(tunnelOpen)
		h.tunnels.Add(1)
		defer h.tunnels.Add(-1)
		splice(ctx, c.Guest, onward)
	}
}

// addTunnel counts c as a tunnel, unless its worker has too many.
func (h *Hub) addTunnel(c *conn) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := h.workers[c.who]
	if w.tunnels >= maxTunnels {
		return false
	}
	w.tunnels++
	return true
}

// removeTunnel undoes addTunnel, and frees the tunnel's second place.
func (h *Hub) removeTunnel(second *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.workers[second.who].tunnels--
	h.release(second)
}

// Tunnels returns how many tunnels of workers go through this member.
func (h *Hub) Tunnels() int { return int(h.tunnels.Load()) }

// memberAddr returns the address of a member's port. Tunnels lead nowhere else.
func (h *Hub) memberAddr(ctx context.Context, id core.NodeID) (netip.AddrPort, bool) {
	view, _ := (<-h.env.Ask(ctx, status.GetMembers{Of: []core.NodeID{id}})).Body.(status.MembersView)
	for _, m := range view.Members {
		if m.ID == id && m.Pool == "" && m.Status != core.Left && m.Addr.IsValid() {
			return m.Addr, true
		}
	}
	return netip.AddrPort{}, false
}

// splice copies in both directions until both have ended, or ctx does, and closes the connections.
func splice(ctx context.Context, worker stream.Guest, member *net.TCPConn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() {
		_ = worker.Close()
		_ = member.Close()
	})
	ended := make(chan struct{}, 2)
	go func() {
		forward(worker.Pace(member), worker)
		ended <- struct{}{}
		_ = member.CloseWrite()
	}()
	go func() {
		forward(worker, member)
		ended <- struct{}{}
		_ = worker.CloseWrite()
	}()
	<-ended
	defer time.AfterFunc(tunnelLinger, cancel).Stop()
	<-ended
}

// forward copies until an error, which the ends of the tunnel see for themselves. Most tunnels
// carry only heartbeats, so the buffer starts small.
func forward(to io.Writer, from io.Reader) {
	const small, large = 2 << 10, 64 << 10
	buf := make([]byte, small)
	for {
		n, readErr := from.Read(buf)
		if _, err := to.Write(buf[:n]); err != nil || readErr != nil {
			return
		}
		if n == small && len(buf) == small {
			buf = make([]byte, large)
		}
	}
}
