package dispatch

import (
	"google.golang.org/protobuf/proto"

	"hb/core"
)

// largeGrant is the size of a spec above which needless copies of its grant can fill a thin link.
const largeGrant = 1 << 10

// A delivery tells a lost grant from one that is still on its way. A host's grants arrive in order, so
// one is lost only if a later one has arrived. Until then it is enough to repeat the newest, as
// TCP's tail loss probe does (RFC 8985).
type delivery struct {
	newest  core.Fence // the highest that was sent
	settled core.Fence // the highest that the host has reported, or that was closed
}

// mayBeQueued reports whether a large grant should wait for the fate of a later one.
func (d delivery) mayBeQueued(g *grant) bool {
	inFlight := g.sent != 0 && d.settled < g.fence
	return inFlight && g.fence < d.newest && proto.Size(g.spec) > largeGrant
}
