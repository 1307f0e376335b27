package keys

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// maxBorrow is how long a borrowed key that is ahead of the log is trusted. The limit is
// needed because the lender may name an index that the log never reaches.
const maxBorrow = 30 * time.Second

// A borrowedKey describes a key that a member has sent and the log has not confirmed.
type borrowedKey struct {
	generation seal.Generation
	lender     core.NodeID
	commit     uint64       // the index by which the log has the key, according to the lender
	expires    core.Instant // applies only while the key is ahead of the log
}

// Borrow takes a key that a member has wrapped for this node, and seals with it at once, as
// that member does. Commit is how far the member says the log is committed. Borrow ignores
// a key that the log could supply or contradict.
func (p *Part) Borrow(from core.NodeID, m *wire.KeyGiven, commit uint64) {
	g := seal.Generation(m.GetGeneration())
	if p.ring == nil || m == nil || !p.mayBorrow(g) {
		return
	}
	key, err := p.vault.Open(p.wrapContext(g), m.Sealed)
	if err != nil || len(key) != keyBytes {
		p.out.Log(true, fmt.Sprintf("this node cannot read generation %d of the key for datagrams, which another member sent: %v", g, err))
		return
	}
	now := p.view.Now()
	p.borrowed = borrowedKey{generation: g, lender: from, commit: commit, expires: now.Add(maxBorrow)}
	p.ring.Learn(now, g, key)
	p.ring.Hurry(now)
}

// mayBorrow reports whether this node accepts generation g from a member. It borrows a
// second key only after the log has passed the first.
func (p *Part) mayBorrow(g seal.Generation) bool {
	state, newest := p.view.Ledger(), p.newestInLog()
	if g <= p.ring.Newest() || p.borrowed.generation != 0 && p.borrowed.generation >= newest {
		return false
	}
	return state.Applied() == 0 || g == newest && state.Authority().WrappedFor(p.view.ID()) == nil
}

// expireBorrowed drops a borrowed key that is still ahead of the log when the log has
// reached the lender's index, or after maxBorrow. It waits until some of the log is applied.
func (p *Part) expireBorrowed() {
	b, applied := p.borrowed, p.view.Ledger().Applied()
	if b.generation > p.newestInLog() && applied > 0 && (applied >= b.commit || p.view.Now() >= b.expires) {
		p.dropBorrowed("is not in the log")
		p.logChanged = true
	}
}

// dropBorrowed removes the borrowed key, which is the newest in the ring, and logs why.
func (p *Part) dropBorrowed(why string) {
	b := p.borrowed
	p.out.Log(true, fmt.Sprintf("this node dropped generation %d of the key for datagrams, which %s had sent: that key %s", b.generation, p.view.Name(b.lender), why))
	p.ring.Drop()
	p.borrowed = borrowedKey{}
}
