package stream

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hb/netutil/window"
)

// forgetHosts is how often the windows of hosts to which nothing is sent are deleted.
const forgetHosts = time.Minute

// A pacer has the window of each host to which this process sends much. The zero value is ready for use.
type pacer struct {
	mu    sync.Mutex
	hosts map[netip.Addr]*hostWindow
	swept time.Time
}

// begin returns the window for a large write to c. The caller must call end after the write.
func (p *pacer) begin(c *pacedConn) *hostWindow {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hosts == nil {
		p.hosts = map[netip.Addr]*hostWindow{}
	}
	if time.Since(p.swept) > forgetHosts {
		p.swept = time.Now()
		maps.DeleteFunc(p.hosts, func(_ netip.Addr, h *hostWindow) bool {
			return h.writers == 0 && time.Since(h.written) > forgetHosts
		})
	}
	h := p.hosts[c.host]
	if h == nil {
		h = newHostWindow()
		p.hosts[c.host] = h
	}
	h.writers++
	return h
}

func (p *pacer) end(h *hostWindow) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h.writers--
	h.written = time.Now()
}

// A pacedConn is a TCP connection whose large writes wait for room in the window of its host.
// Small ones pass at once, so that votes and leases wait for no transfer. It takes one writer at a time.
type pacedConn struct {
	net.Conn
	tcp   *net.TCPConn
	raw   syscall.RawConn
	host  netip.Addr
	pacer *pacer
	// granted is how many bytes count as in flight, but may not be in the socket yet.
	granted atomic.Int64
}

// Pace returns conn with its writes limited by the window of its host. The Guard does that itself for the
// connections that it secures. Loopback needs no limit, and a tunnel is limited by the connection that carries
// it.
func (g *Guard) Pace(conn net.Conn) net.Conn {
	if g == nil || remote(conn).Addr().IsLoopback() {
		return conn
	}
	return g.pacer.wrap(conn)
}

func (p *pacer) wrap(conn net.Conn) net.Conn {
	tcp, paced := unwrap(conn)
	if tcp == nil || paced {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn // its first write fails
	}
	return &pacedConn{Conn: conn, tcp: tcp, raw: raw, host: remote(conn).Addr(), pacer: p}
}

// Write implements net.Conn.
func (c *pacedConn) Write(b []byte) (written int, err error) {
	if len(b) <= window.MinSize {
		return c.Conn.Write(b)
	}
	h := c.pacer.begin(c)
	defer c.pacer.end(h)
	for written < len(b) {
		n, err := h.await(c, len(b)-written)
		if err != nil {
			return written, err
		}
		n, err = c.Conn.Write(b[written : written+n])
		c.granted.Store(0)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// check returns an error if the connection was closed or reset, or its write deadline has passed.
func (c *pacedConn) check() error {
	_, err := c.tcp.Write(nil)
	return err
}
