package keys

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"hb/core"
	"hb/core/trust/seal"
)

// keyBytes is the length of the cluster key.
const keyBytes = 32

// ErrNotJoined is returned by Open before the node has joined a cluster.
var ErrNotJoined = errors.New("this node has no keys yet")

// Seal seals a datagram for a member, or for any member if to is 0. With pair, no third
// member can have made it. Seal reports false if the necessary key is missing.
func (p *Part) Seal(to core.NodeID, pair bool, plain []byte) ([]byte, bool) {
	if p.ring == nil {
		return nil, false
	}
	return p.ring.Seal(p.view.Now(), make([]byte, 0, len(plain)+seal.Overhead), to, pair, plain)
}

// Open opens a sealed datagram.
func (p *Part) Open(data []byte) (seal.Header, []byte, error) {
	if p.ring == nil {
		return seal.Header{}, nil, ErrNotJoined
	}
	return p.ring.Open(p.view.Now(), data)
}

// Newest returns the newest generation that this node can open datagrams with, or 0.
func (p *Part) Newest() seal.Generation {
	if p.ring == nil {
		return 0
	}
	return p.ring.Newest()
}

// AwaitsLog reports whether this node seals datagrams but has not found a key in the log
// yet. It could give a newcomer neither the key nor the log.
func (p *Part) AwaitsLog() bool { return p.ring != nil && p.verified == 0 }

// newestInLog returns the newest generation in the ledger, or 0.
func (p *Part) newestInLog() seal.Generation {
	return seal.Generation(p.view.Ledger().Authority().DatagramKey().GetGeneration())
}

// hasCurrentKey reports whether the ring's newest key is the log's newest, and not borrowed.
func (p *Part) hasCurrentKey() bool {
	return p.ring != nil && p.verified != 0 && p.verified == p.newestInLog() && p.verified == p.ring.Newest()
}

// wrapContext returns the context that binds a wrapped key to its cluster and generation.
func (p *Part) wrapContext(g seal.Generation) string {
	return fmt.Sprintf("datagrams of %s, generation %d", p.view.Self().Cluster, g)
}

// loadKey adds the log's newest key to the ring, if it is wrapped for this node. It replaces
// a borrowed key of the same generation, but waits while a later one is borrowed.
func (p *Part) loadKey() {
	g, wrapped := p.newestInLog(), p.view.Ledger().Authority().WrappedFor(p.view.ID())
	if g <= p.verified || wrapped == nil || g < p.ring.Newest() {
		return
	}
	key, err := p.vault.Open(p.wrapContext(g), wrapped)
	if err != nil || len(key) != keyBytes {
		p.out.Log(true, fmt.Sprintf("this node cannot read generation %d of the key for datagrams in the log: %v", g, err))
		return
	}
	if p.borrowed.generation == g && !bytes.Equal(key, p.ring.Secret()) {
		p.dropBorrowed("differs from the one in the log")
	}
	now := p.view.Now()
	p.ring.Learn(now, g, key)
	p.verified, p.borrowed = g, borrowedKey{}
	if age := time.Duration(p.view.Wall() - p.view.Ledger().Authority().DatagramKey().SinceNanos); age > seal.Settle {
		p.ring.Hurry(now) // the other members seal with it already
	}
}

// A sharedSecret is a cached result of Vault.Shared.
type sharedSecret struct {
	wrapKey string
	secret  func() []byte // a function, so that printing a node does not reveal it
}

// sharedWith returns the secret that this node shares with a member. It reports false if
// the member has no credential, or an invalid key.
func (p *Part) sharedWith(id core.NodeID) ([]byte, bool) {
	c, ok := p.view.Ledger().Authority().Credential(id)
	if !ok {
		return nil, false
	}
	if s, ok := p.shared[id]; ok && s.wrapKey == string(c.WrapKey) {
		return s.secret(), true
	}
	secret, err := p.vault.Shared(c.WrapKey)
	if err != nil {
		return nil, false
	}
	p.shared[id] = sharedSecret{string(c.WrapKey), func() []byte { return secret }}
	return secret, true
}

// pruneShared drops the secrets shared with members that are gone or have changed their keys.
func (p *Part) pruneShared() {
	// The entries are independent, so the order does not matter.
	for id, s := range p.shared {
		if c, ok := p.view.Ledger().Authority().Credential(id); !ok || s.wrapKey != string(c.WrapKey) {
			delete(p.shared, id)
			p.ring.Rekeyed(id)
		}
	}
}
