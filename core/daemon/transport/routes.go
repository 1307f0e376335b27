package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"

	"hb/core/node"
	"hb/core/node/status"
	"hb/netutil/stream"
)

// routes opens the calls of this node on the paths that core/links/route has chosen.
type routes struct {
	guard *stream.Guard
	tell  func(node.Event) bool

	mu    sync.Mutex
	paths map[netip.AddrPort]*path
}

// path is the way to one address until the node chooses another.
type path struct {
	via netip.AddrPort // invalid: the direct link
	// ctx is done when the path is given up for broken.
	ctx    context.Context
	giveUp context.CancelFunc
}

// to returns the present path to an address.
func (r *routes) to(addr netip.AddrPort) *path {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paths[addr] == nil {
		r.replace(addr, netip.AddrPort{})
	}
	return r.paths[addr]
}

func (r *routes) replace(addr, via netip.AddrPort) {
	if r.paths == nil {
		r.paths = map[netip.AddrPort]*path{}
	}
	p := &path{via: via}
	p.ctx, p.giveUp = context.WithCancel(context.Background())
	r.paths[addr] = p
}

// set changes a path. A change to a relay ends the calls on the old path, which
// would otherwise hang until TCP gives up; a return to the direct link lets them finish.
func (r *routes) set(f node.SetRoute) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.paths[f.To]; old != nil && f.Via.IsValid() {
		old.giveUp()
	}
	r.replace(f.To, f.Via)
}

// call opens a call to a member. If its path is given up meanwhile, it begins
// again on the new one.
func (r *routes) call(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	r.tell(node.Calling{To: to})
	for {
		p := r.to(to)
		conn, err := r.callOn(ctx, p, to)
		if err == nil {
			return &routedConn{conn, context.AfterFunc(p.ctx, func() { _ = conn.Close() })}, nil // its user sees the end
		}
		if p.ctx.Err() == nil || ctx.Err() != nil {
			return nil, err
		}
	}
}

func (r *routes) callOn(ctx context.Context, p *path, to netip.AddrPort) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	if p.via.IsValid() {
		return r.guard.CallVia(ctx, p.via, to)
	}
	conn, err := r.guard.Call(ctx, to)
	if err != nil && !errors.Is(err, context.Canceled) {
		r.tell(node.Stalled{To: to})
	}
	return conn, err
}

// routedConn is a call that ends with its path.
type routedConn struct {
	net.Conn
	release func() bool
}

// NetConn returns the call, so that stream.DeliveryRate finds its socket.
func (c *routedConn) NetConn() net.Conn { return c.Conn }

// Close closes the call.
func (c *routedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// memberAt returns the address of the member that listens at an address, which has no zone.
func (n *Network) memberAt(ctx context.Context, addr netip.AddrPort) (netip.AddrPort, bool) {
	reply := <-n.env.Ask(ctx, status.GetMembers{})
	view, _ := reply.Body.(status.MembersView)
	for _, m := range view.Members {
		if m.Addr.Addr().WithZone("") == addr.Addr() && m.Addr.Port() == addr.Port() {
			return m.Addr, true
		}
	}
	return netip.AddrPort{}, false
}
