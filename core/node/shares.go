package node

import (
	"fmt"
	"maps"
	"time"

	"hb/core"
	"hb/core/node/admission"
	"hb/core/node/workers"
)

// shareShown is how long a share counts as used up after a pool has last exceeded it.
const shareShown = time.Minute

// A poolShare is one pool's share of a resource of this member.
type poolShare struct{ pool, resource string }

// String says that the share is used up, and with what effect.
func (s poolShare) String() string {
	effect := map[string]string{
		workers.ShareConnections: "connections, so further ones are delayed or refused",
		workers.ShareFrames:      "frames, so one of its workers is read more slowly",
		workers.ShareJournal:     "the journal, so not all of its faults are logged",
		admission.ShareJoins:     "joins, so they are delayed, and not logged one by one",
	}[s.resource]
	return fmt.Sprintf("on this member, the pool %s has used up its share of %s", s.pool, effect)
}

// shareUsedUp notes that a pool exceeds a share, and logs that if it is new.
func (n *Node) shareUsedUp(pool, resource string) {
	s := poolShare{pool, resource}
	if n.now >= n.usedUp[s] {
		maps.DeleteFunc(n.usedUp, func(_ poolShare, until core.Instant) bool { return n.now >= until })
		n.log(true, s.String())
	}
	n.usedUp[s] = n.now.Add(shareShown)
}
