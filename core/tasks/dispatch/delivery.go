package dispatch

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
)

// largeGrant is the size of a spec above which needless copies of its grant can fill a thin link.
const largeGrant = 1 << 10

// backlogExcuses is for how long after a grant the leader's own backlog restarts the limits for its start.
const backlogExcuses = 2 * time.Minute

// backlogged excuses the grants that may still wait in this node's queue. One that the host has
// reported has arrived, so a runner that hangs gains no time.
func (m *Machine) backlogged(now core.Instant, ev Backlogged) {
	h := m.byID[ev.Node]
	if h == nil {
		return
	}
	for _, g := range h.runs {
		if !g.held && !g.recalled && now.Sub(g.given) < backlogExcuses {
			g.excused = now
		}
	}
}

// A delivery tells a lost grant from one that is still on its way. A host's grants arrive in order, so
// one is lost only if a later one has arrived. Until then it is enough to repeat the newest, as
// TCP's tail loss probe does (RFC 8985). The driver drops the copies of what waits in this node's own
// queue, but knows nothing of the queue of a relay or a proxy.
type delivery struct {
	newest  core.Fence // the highest that was sent
	settled core.Fence // the highest that the host has reported, or that was closed
}

// mayBeQueued reports whether a large grant should wait for the fate of a later one.
func (d delivery) mayBeQueued(g *grant) bool {
	inFlight := g.sent != 0 && d.settled < g.fence
	return inFlight && g.fence < d.newest && proto.Size(g.spec) > largeGrant
}
