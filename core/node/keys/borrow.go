package keys

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// This file is how a node gets to the newest key that slept through a rotation, or
// has just come. It asks a member over a stream, and is told how far the log goes:
// then it fetches the log, which needs no datagrams, and finds the key there.
//
// The key itself comes with the answer, too, but any one member can make that up,
// and what it knows of a key would last after it is forgotten. So it is taken in
// two cases only, where the log here cannot say yet, and held for lent: while this
// node has nothing of the log, so that a newcomer is heard while it fetches; and if
// it is of the log's newest generation, which the log has not got for this node
// yet. A lent key is never handed on, and the log's own takes its place.

// lentKey is a key that a member gave; what the log said then is not known here.
type lentKey struct {
	generation seal.Generation
	by         core.NodeID
	commit     uint64       // how far the log was, as that member said: it has the key
	until      core.Instant // when it ends, if the log, as far as it has come, does not know it
}

// lentMost is how long a key that is ahead of the log is believed: whoever lent it
// may have named any place in the log.
const lentMost = 30 * time.Second

// SawUnknownGeneration hears a member speak under a later key than any that is known
// here. Anybody can make that up, and whose name it bears: so it only leads to one
// question a second, over a stream, to that member and to others by turns.
func (n *Part) SawUnknownGeneration(h seal.Header) {
	if h.Generation <= n.ring.Newest() || n.view.Now() < n.asked.Add(keyAgain) {
		return
	}
	if n.strange++; n.strange%2 == 1 {
		n.askKey(h.From)
	} else {
		n.askSomebody()
	}
}

// askSomebody asks one member after the other.
func (n *Part) askSomebody() {
	members := n.view.Ledger().Members()
	if n.view.Now() < n.asked.Add(keyAgain) || len(members) == 0 {
		return
	}
	n.askees++
	m := members[n.askees%len(members)]
	if m.State != ledger.Left {
		n.askKey(core.NodeID(m.Row.Id))
	}
}

func (n *Part) askKey(id core.NodeID) {
	if id == n.view.ID() || n.view.Now() < n.asked.Add(keyAgain) {
		return
	}
	if _, known := n.view.Addr(id); !known {
		return
	}
	n.asked, n.askee = n.view.Now(), id
	n.out.Send(id, &wire.Envelope{Body: &wire.Envelope_KeyAsk{KeyAsk: &wire.KeyAsk{Generation: uint32(n.sure)}}})
}

// HandleKeyAsk gives the newest key to a member that has an older one.
func (n *Part) HandleKeyAsk(from core.NodeID, m *wire.KeyAsk) {
	if seal.Generation(m.Generation) >= n.sure || n.view.Now() < n.given[from].Add(keyAgain/2) {
		return
	}
	if given := n.WrapFor(from); given != nil {
		n.given[from] = n.view.Now()
		n.out.Send(from, &wire.Envelope{Body: &wire.Envelope_KeyGiven{KeyGiven: given}})
		if from == n.view.Leader().ID && n.view.Ledger().WrappedFor(from) == nil && !n.flying {
			n.wrapMissing(n.view.Ledger().DatagramKey()) // else a leader that has just come would have to make another
		}
	}
}

// WrapFor wraps the newest key, if it came out of the log, to somebody who was let
// in; nil for anybody else.
func (n *Part) WrapFor(id core.NodeID) *wire.KeyGiven {
	c, known := n.view.Ledger().Credential(id)
	if n.ring == nil || n.sure == 0 || n.sure != n.newestKey() || n.sure != n.ring.Newest() || !known {
		return nil
	}
	g := uint32(n.sure)
	sealed, err := n.vault.Seal(c.WrapKey, n.keyContext(g), n.ring.Secret())
	if err != nil {
		return nil
	}
	return &wire.KeyGiven{Generation: g, Sealed: sealed, Commit: n.view.Log().Commit()}
}

// HandleKeyGiven is the answer to whoever asked lately: how far the log is, and the key
// if this very member was asked for it.
func (n *Part) HandleKeyGiven(from core.NodeID, m *wire.KeyGiven) {
	if n.ring == nil || n.view.Now() >= n.asked.Add(keyless) {
		return
	}
	if from == n.askee {
		n.Borrow(from, m, m.Commit)
	}
	n.host.FetchLog(from, m.Commit)
}

// Borrow borrows a key that a member wrapped for this node, and uses it at once,
// as that one does. What the log says, or will when it has come, is not a member's
// to say.
func (n *Part) Borrow(from core.NodeID, m *wire.KeyGiven, commit uint64) {
	if n.ring == nil || m == nil || seal.Generation(m.Generation) <= n.ring.Newest() {
		return
	}
	early := n.view.Ledger().Applied() == 0
	unread := seal.Generation(m.Generation) == n.newestKey() && n.view.Ledger().WrappedFor(n.view.ID()) == nil
	if n.lent.generation != 0 && n.lent.generation >= n.newestKey() || !early && !unread {
		return
	}
	secret, err := n.vault.Open(n.keyContext(m.Generation), m.Sealed)
	if err != nil || len(secret) != keyBytes {
		n.out.Log(true, fmt.Sprintf("this node cannot read generation %d of the key for datagrams, which another member sent: %v", m.Generation, err))
		return
	}
	n.lent = lentKey{seal.Generation(m.Generation), from, commit, n.view.Now().Add(lentMost)}
	n.ring.Learn(n.view.Now(), n.lent.generation, secret)
	n.ring.Hurry(n.view.Now())
}

// judgeLent drops a lent key that is ahead of the log when the log has come as far
// as whoever lent it said, or long enough after.
func (n *Part) judgeLent() {
	l := n.lent
	ahead := l.generation != 0 && l.generation > n.newestKey()
	if at := n.view.Ledger().Applied(); ahead && at > 0 && (at >= l.commit || n.view.Now() >= l.until) {
		n.dropLent("is not in the log")
		n.changed = true
	}
}

// dropLent forgets a lent key, the newest in the ring.
func (n *Part) dropLent(why string) {
	l := n.lent
	n.out.Log(true, fmt.Sprintf("this node dropped generation %d of the key for datagrams, which %s had sent: that key %s", l.generation, n.view.Name(l.by), why))
	n.ring.Drop()
	n.lent = lentKey{}
}
