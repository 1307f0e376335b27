// Package keys keeps the cluster's keys for datagrams and secrets.
package keys

import (
	"errors"
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// StartGrant runs a grant that HoldGrant has held back.
	StartGrant(*wire.Grant)
	// FetchLog reports that a member has the log committed up to an index.
	FetchLog(from core.NodeID, commit uint64)
}

// A Part is a node's part in the keys of datagrams. The log has each generation
// wrapped to every member. The leader sees to it that there is one, that nobody
// who was forgotten knows the newest, and that everybody who was let in does. A
// member that hears of a generation it does not know, because it was asleep or
// has just come, asks over a stream (keyask.go).
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host
	vault   Vault

	ring    *seal.Ring      // nil: not a member, or without credentials
	sure    seal.Generation // the newest in the ring that came out of the log; 0: none
	lent    lentKey         // a later one there that a member gave; zero: none
	shared  map[core.NodeID]sharedSecret
	changed bool                         // in the log, since it was looked at last
	flying  bool                         // a command about keys is on its way
	look    core.Instant                 // when the leader looks what the log lacks
	asked   core.Instant                 // when this node last asked for a key
	askee   core.NodeID                  // whom
	askees  int                          // how many were asked in turn
	strange int                          // how often that was because of a datagram
	given   map[core.NodeID]core.Instant // when a member was last given one
	lacks   core.Instant                 // since when this leader has lacked the newest key; 0: it has it
	early   []*wire.Grant                // of tasks that ask for secrets, which this node may not have yet
}

// New returns the part. Vault is nil in a cluster without credentials.
func New(env part.Env, host Host, vault Vault) *Part {
	return &Part{view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host, vault: vault}
}

// Start gives the key ring the time of the node's first step.
func (n *Part) Start() {
	if n.ring != nil {
		n.ring.Advance(n.view.Wall())
	}
}

// Applied takes note of a command that may have changed who knows which key.
func (n *Part) Applied(o *ledger.Outcome) { n.changed = n.changed || touchesKeys(o) }

// LedgerReplaced has the keys read from the ledger again.
func (n *Part) LedgerReplaced() { n.changed = true }

// Led has a new leader check that every member has the newest key.
func (n *Part) Led() { n.look = n.view.Now() }

// AwaitsLog reports whether this node seals datagrams but has not found a key in the log
// yet. It could give a newcomer neither the key nor the log.
func (n *Part) AwaitsLog() bool { return n.ring != nil && n.sure == 0 }

// Newest returns the newest generation that this node can open datagrams with, or 0.
func (n *Part) Newest() seal.Generation {
	if n.ring == nil {
		return 0
	}
	return n.ring.Newest()
}

// ErrNotJoined is returned by Open before the node has joined a cluster.
var ErrNotJoined = errors.New("this node has no keys yet")

// Seal seals a datagram for a member, or for any member if to is 0. With pair, no third
// member can have made it. It reports false if the necessary key is missing.
func (n *Part) Seal(to core.NodeID, pair bool, plain []byte) ([]byte, bool) {
	if n.ring == nil {
		return nil, false
	}
	return n.ring.Seal(n.view.Now(), make([]byte, 0, len(plain)+seal.Overhead), to, pair, plain)
}

// Open opens a sealed datagram.
func (n *Part) Open(data []byte) (seal.Header, []byte, error) {
	if n.ring == nil {
		return seal.Header{}, nil, ErrNotJoined
	}
	return n.ring.Open(n.view.Now(), data)
}

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forKeys()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forKeys() {}

// Handle answers an open request, now or later.
func (n *Part) Handle(id uint64, q Request) {
	switch q.(type) {
	case Get:
		n.askKeys(id)
	case Rotate:
		n.askRotation(id)
	default:
		panic(fmt.Sprintf("keys: no handler for %T", q))
	}
}
