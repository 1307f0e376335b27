package transport

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/files/transfer"
	"hb/core/node"
	"hb/netutil/stream"
)

// Call opens a connection for HTTP to a member, directly or through a relay.
func (n *Network) Call(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return n.routes.call(ctx, to)
}

// SetRoute changes the path of calls to a member.
func (n *Network) SetRoute(f node.SetRoute) { n.routes.set(f) }

// ReturnCall dials a member that cannot dial this node, and serves its call in the background.
func (n *Network) ReturnCall(f node.ReturnCall) {
	n.env.Go(func() { _ = n.guard.Return(n.env.Context, f.To, f.Call, n.calls) }) // the member notices a failure
}

// serveCalls serves tunnels, dial-back requests and the routes of mux until the node ends.
func (n *Network) serveCalls(mux *http.ServeMux) {
	mux.HandleFunc("POST "+dialBackPath, n.serveDialBack)
	n.relay = &stream.Relay{Guard: n.guard, Member: n.memberAt, Ends: n.tunnels, Context: n.env.Context}
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if f := n.checkCaller(r); f != nil {
				http.Error(w, f.Message, http.StatusForbidden)
				return
			}
			if r.Method == http.MethodConnect {
				n.relay.ServeHTTP(w, r)
				return
			}
			mux.ServeHTTP(w, r)
		}),
		ConnContext: stream.WithCaller, ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute,
		ErrorLog: log.New(io.Discard, "", 0), // the caller reports errors
	}
	transfer.Compress(server)
	n.env.Go(func() { _ = server.Serve(n.calls) })
	n.env.Go(func() {
		<-n.env.Context.Done()
		_ = server.Close()
	})
}

// checkCaller returns an error unless the log lets the sender of a request call this node. Any
// relay may end a tunnel here, since what comes through it is checked by itself.
func (n *Network) checkCaller(r *http.Request) *core.Fault {
	if n.guard == nil || stream.EndsTunnel(r) {
		return nil
	}
	peer, key := stream.Caller(r.Context())
	return n.env.Check(r.Context(), node.CheckCaller{Peer: core.NodeID(peer), Key: key})
}
