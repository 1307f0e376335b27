package workerlink

import (
	"maps"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/machinekit/overload"
)

const (
	// dialBurst and dialInterval limit the new connections of a worker beside other pools.
	dialBurst    = 256
	dialInterval = 50 * time.Millisecond
	// dialDelay is how long a handshake waits. It is short, since others may share the address.
	dialDelay = 500 * time.Millisecond
	// maxDialers limits the workers whose connections are counted.
	maxDialers = 1 << 16
)

// redials slows the workers that connect again and again. A handshake costs the most, and comes
// before the worker is known. So the next handshakes from such a worker's address are delayed.
type redials struct {
	buckets map[core.NodeID]*overload.Bucket
	slowed  map[netip.Addr]core.Instant // until when
	pruned  core.Instant
}

// HandshakeDelay returns how long a new connection from an address must wait for its handshake.
func (h *Hub) HandshakeDelay(from netip.Addr) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.redials.delay(service.Now(), from)
}

// countDial counts a connection if other pools than its own are connected, and reports whether its
// worker exceeds the rate.
func (h *Hub) countDial(c *conn, pool string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	alone := len(h.pools) == 1 && h.pools[pool] != nil || len(h.pools) == 0 && pool != ""
	return !alone && h.redials.count(service.Now(), c.who.id, c.From().Addr())
}

// count counts a connection, and reports whether its worker exceeds the rate.
func (r *redials) count(now core.Instant, id core.NodeID, from netip.Addr) bool {
	if now.Sub(r.pruned) >= time.Minute {
		r.pruned = now
		maps.DeleteFunc(r.buckets, func(_ core.NodeID, b *overload.Bucket) bool { return b.Full(now) })
		maps.DeleteFunc(r.slowed, func(_ netip.Addr, until core.Instant) bool { return now >= until })
	}
	if r.buckets == nil || len(r.buckets) == maxDialers {
		r.buckets = map[core.NodeID]*overload.Bucket{}
		r.slowed = map[netip.Addr]core.Instant{}
	}
	if r.buckets[id] == nil {
		r.buckets[id] = &overload.Bucket{}
	}
	if r.buckets[id].Take(now, overload.Rate{Burst: dialBurst, Interval: dialInterval}) {
		return false
	}
	r.slowed[from] = now.Add(dialBurst * dialInterval)
	return true
}

// delay returns how long a handshake from an address must wait.
func (r *redials) delay(now core.Instant, from netip.Addr) time.Duration {
	if now < r.slowed[from] {
		return dialDelay
	}
	return 0
}
