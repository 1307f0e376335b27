package grants

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
)

// LargeGrant is the size of a spec above which needless copies of its grant can fill a thin link.
const LargeGrant = 1 << 10

// BacklogExcuses is for how long after a grant the leader's own backlog restarts the limits for its start.
const BacklogExcuses = 2 * time.Minute

// Backlogged excuses the grants for a host that may still wait in this node's queue. One that the host has
// reported has arrived, so a runner that hangs gains no time.
func (tr *Tracker) Backlogged(now core.Instant, h *fleet.Host) {
	for g := range tr.on(h) {
		if !g.held && !g.recalled && now.Sub(g.Granted) < BacklogExcuses {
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

// settle records that a grant is no longer on its way.
func (d *delivery) settle(f core.Fence) { d.settled = max(d.settled, f) }

// mayBeQueued reports whether a large grant should wait for the fate of a later one.
func (d *delivery) mayBeQueued(g *Grant) bool {
	inFlight := g.sent != 0 && d.settled < g.Fence
	return inFlight && g.Fence < d.newest && proto.Size(g.Spec) > LargeGrant
}
