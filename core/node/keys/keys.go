package keys

import (
	"fmt"
	"math/rand/v2"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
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
	// HandOver asks another voter to lead.
	HandOver(to core.RaftID)
}

// A Vault holds a node's private keys and does all that needs them. A call may take tens of
// microseconds. The Vault has its own, unpredictable source of randomness.
type Vault interface {
	// Seal encrypts plain for the owner of a public wrapping key, who can open it only
	// with the same context.
	Seal(wrap []byte, context string, plain []byte) ([]byte, error)
	// Open decrypts what was sealed for this node.
	Open(context string, sealed []byte) ([]byte, error)
	// Shared returns the secret that only this node and the owner of a wrapping key know.
	Shared(wrap []byte) ([]byte, error)
	// Secret returns n unpredictable bytes.
	Secret(n int) []byte
}

// A Part holds a node's copy of the cluster key, and keeps the log's copies complete while
// the node leads.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host
	vault   Vault

	ring       *seal.Ring      // nil before the node has joined, or without a vault
	verified   seal.Generation // the newest in the ring that was read from the log, or 0
	borrowed   borrowedKey     // a later one in the ring, or zero
	shared     map[core.NodeID]sharedSecret
	logChanged bool // the keys or credentials must be read from the ledger again

	exchange exchange
	rotation rotation
	held     []*wire.Grant // that wait for the log, in the order of their arrival
}

// New returns the part. Vault is nil in a cluster without credentials.
func New(env part.Env, host Host, vault Vault) *Part {
	return &Part{view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host, vault: vault}
}

// Joined creates an empty key ring, if the node has a vault and is in a cluster.
func (p *Part) Joined(r *rand.Rand) {
	self := p.view.Self()
	if p.vault == nil || !self.Joined {
		return
	}
	// Sealed datagrams always carry the tag of the first epoch, so that the members of a
	// later epoch can see those left behind in an earlier one.
	p.ring = seal.New(seal.Options{
		Cluster: wire.TagOf(self.Cluster, 0), Self: self.ID, Instance: self.Instance,
		Start: r.Uint32(), Shared: p.sharedWith,
	})
	p.ring.Advance(p.view.Wall())
	p.verified, p.borrowed, p.shared, p.logChanged = 0, borrowedKey{}, map[core.NodeID]sharedSecret{}, true
	p.exchange.askedAt, p.exchange.answeredAt = -core.Instant(keyRetry), map[core.NodeID]core.Instant{}
}

// Start gives the key ring the time of the node's first step.
func (p *Part) Start() {
	if p.ring != nil {
		p.ring.Advance(p.view.Wall())
	}
}

// Applied notes a command that may have changed who knows which key.
func (p *Part) Applied(o *ledger.Outcome) { p.logChanged = p.logChanged || affectsKeys(o.Command) }

func affectsKeys(c *wire.Command) bool {
	switch c.GetBody().(type) {
	case *wire.Command_RotateKey, *wire.Command_WrapKey, *wire.Command_Admit, *wire.Command_Forget:
		return true
	}
	return c.GetMemberDown().GetReason() == directory.Left
}

// LedgerReplaced makes the next Advance read the keys from the ledger again.
func (p *Part) LedgerReplaced() { p.logChanged = true }

// Led makes a new leader check that every member has the newest key. If it lacks that key
// itself, its wait begins now, however long it has waited in an earlier term.
func (p *Part) Led() { p.rotation.due, p.rotation.missingSince = p.view.Now(), 0 }

// Advance starts held grants, brings the ring up to date with the ledger, and asks for a
// key that may be missing. On the leader it also proposes the keys that the log lacks.
func (p *Part) Advance() {
	if p.ring == nil {
		return
	}
	now := p.view.Now()
	p.ring.Turn(now)
	p.releaseGrants()
	p.expireBorrowed()
	if p.logChanged {
		p.logChanged, p.rotation.due = false, now
		p.pruneShared()
		p.loadKey()
	}
	if p.view.Members().Isolated() || p.ring.Newest() < p.newestInLog() {
		p.askNextMember()
	}
	if p.view.Leading() && !p.rotation.inFlight && now >= p.rotation.due {
		p.rotation.due = core.Never
		p.maintainKey()
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant {
	next := core.Never
	if p.ring == nil {
		return next
	}
	if b := p.borrowed; b.generation != 0 && b.expires > p.view.Now() {
		next = b.expires
	}
	if p.view.Leading() && !p.rotation.inFlight {
		next = core.Earlier(next, p.rotation.due)
	}
	return next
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
func (p *Part) Handle(id uint64, q Request) {
	switch q.(type) {
	case Get:
		p.handleGet(id)
	case Rotate:
		p.handleRotate(id)
	default:
		panic(fmt.Sprintf("keys: no handler for %T", q))
	}
}

// checkEnabled returns an error unless the node is in a cluster with credentials.
func (p *Part) checkEnabled() *core.Fault {
	switch {
	case !p.view.Self().Joined:
		return core.Faultf(core.CodeNo, "this node is not in a cluster yet")
	case p.vault == nil:
		return core.Faultf(core.CodeNo, "this cluster has no credentials, so its datagrams are not encrypted").
			WithHint("hb init creates a cluster with credentials")
	}
	return nil
}
