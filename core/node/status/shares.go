package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

// shareShown is how long a share counts as used up after a pool has last exceeded it.
const shareShown = time.Minute

// A poolShare is one pool's share of a resource of this member.
type poolShare struct{ pool, resource string }

// String says that the share is used up.
func (s poolShare) String() string {
	return fmt.Sprintf("the pool %s has used up its share of this member's %s", s.pool, s.resource)
}

// ShareUsedUp notes that a pool exceeds its share of a resource of this member.
func (p *Part) ShareUsedUp(pool, resource string) {
	s, now := poolShare{pool, resource}, p.view.Now()
	if p.usedUp == nil {
		p.usedUp = map[poolShare]core.Instant{}
	}
	if now >= p.usedUp[s] {
		maps.DeleteFunc(p.usedUp, func(_ poolShare, until core.Instant) bool { return now >= until })
	}
	p.usedUp[s] = now.Add(shareShown)
}

// fullShares returns the shares of this member's resources that pools have used up.
func (p *Part) fullShares() (list []ledger.FullShare) {
	for s, until := range p.usedUp { // the order is made below
		if p.view.Now() < until {
			list = append(list, ledger.FullShare{Pool: s.pool, Resource: s.resource, Text: s.String()})
		}
	}
	slices.SortFunc(list, func(a, b ledger.FullShare) int { return strings.Compare(a.Text, b.Text) })
	return list
}
