package workers

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/wire"
)

// A Key is the public key with which a peer has authenticated.
type Key = [32]byte

// A Peer is a worker at the other end of a connection.
type Peer struct {
	ID  core.NodeID
	Key Key
	// Conn is the remote address of the connection. The zero value stands for all that carry frames.
	Conn netip.AddrPort
}

// Host is what the part needs of its node.
type Host interface {
	// Send sends a frame to a worker, if its connection is still open.
	Send(Peer, *wire.Envelope)
	// Disconnect closes that worker's connections, after the frames that were sent.
	Disconnect(core.NodeID, Key)
	// Pause makes the driver read no frames of a worker for a while.
	Pause(Peer, time.Duration)
	// ShareUsedUp reports that a pool exceeds its share of a resource.
	ShareUsedUp(pool, resource string)
	// HandleTaskFrame handles a frame about attempts or output as if a member had sent it.
	HandleTaskFrame(core.NodeID, *wire.Envelope)
	// HandleLoad passes a worker's load to the dispatcher.
	HandleLoad(core.NodeID, core.Load)
	// HandleWarnings takes the warnings of a worker in a pool.
	HandleWarnings(id core.NodeID, pool string, report *wire.Warnings)
	// Suspect keeps new work from a worker until its next HandleLoad.
	Suspect(core.NodeID)
	// Secret returns the plain text of a secret.
	Secret(key string) ([]byte, *core.Fault)
}

// A Part serves the workers that connect to this member.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host

	keys     map[core.NodeID]Key // of the admitted workers that have connected
	traffic  map[core.NodeID]*traffic
	journals map[string]*journal // by pool
	swept    uint64              // the applied index at which keys was last checked
	sweepAt  core.Instant        // when it is checked next

	// The rest is used only while this node leads.
	sessions map[core.NodeID]*session
	changed  []core.NodeID // workers whose rows have changed in this step
	led      core.Instant
	resumed  core.Instant // when it began to lead, or last went on after a long stall
	arrived  core.Instant // when it began to lead, or a worker of an earlier leader last found it
	awaited  awaited
	due      core.Instant // when to look for silent workers
	roster   roster
}

// New returns the part.
func New(env part.Env, host Host) *Part {
	return &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host,
		keys: map[core.NodeID]Key{}, sessions: map[core.NodeID]*session{}, due: core.Never,
		traffic: map[core.NodeID]*traffic{}, journals: map[string]*journal{}, sweepAt: core.Never,
	}
}

// Led starts the time that workers have to find this leader.
func (p *Part) Led() {
	p.led = p.view.Now()
	p.resumed = p.led
	p.arrived = p.led
	p.due = core.Never
	p.roster = roster{}
	p.beginWaits()
}

// Deposed sends the workers to the next leader.
func (p *Part) Deposed() {
	for _, id := range slices.Sorted(maps.Keys(p.sessions)) {
		p.redirect(Peer{ID: id, Key: p.keys[id]})
	}
	clear(p.sessions)
	p.awaited = awaited{}
	p.due = core.Never
}

// Changed notes that a worker's row has changed, and disconnects one that has left.
func (p *Part) Changed(id core.NodeID) {
	if key, connected := p.keys[id]; connected && p.authenticate(id, key) == nil {
		p.refuse(Peer{ID: id, Key: key})
		p.release(id)
	} else if p.sessions[id] != nil {
		p.changed = append(p.changed, id)
	}
}

// release forgets a worker's key, its session, its rate limits and the complaints that were logged
// about it. It does not close the worker's connections.
func (p *Part) release(id core.NodeID) {
	delete(p.keys, id)
	delete(p.sessions, id)
	delete(p.traffic, id)
	for _, j := range p.journals { // the order does not matter: it only deletes
		maps.DeleteFunc(j.logged, func(c complaint, _ bool) bool { return c.worker == id })
	}
}

// sweep disconnects, soon after the ledger has changed, the workers that have lost their credential.
// Changed misses one that was replaced or forgotten before it had a row.
func (p *Part) sweep() {
	now, applied := p.view.Now(), p.view.Ledger().Applied()
	if p.sweepAt == core.Never && len(p.keys) > 0 && applied != p.swept {
		p.sweepAt = now.Add(checkInterval)
	}
	if now < p.sweepAt {
		return
	}
	p.sweepAt, p.swept = core.Never, applied
	for _, id := range slices.Sorted(maps.Keys(p.keys)) {
		if p.authenticate(id, p.keys[id]) == nil {
			p.Changed(id)
		}
	}
}

// LedgerReplaced disconnects the workers that the new ledger lacks.
func (p *Part) LedgerReplaced() {
	for _, id := range slices.Sorted(maps.Keys(p.keys)) {
		p.Changed(id)
	}
}

// Advance tells workers of changes to their rows, and proposes that silent ones are down.
func (p *Part) Advance() {
	for _, id := range slices.Compact(p.changed) {
		if s := p.sessions[id]; s != nil {
			p.passLoad(s)
			p.sendStatus(s)
		}
	}
	p.changed = nil
	p.sweep()
	now := p.view.Now()
	if !p.view.Leading() || !p.view.Ledger().Directory().HasWorkers() {
		p.due = core.Never
	} else if p.due == core.Never || now >= p.due {
		if p.due != core.Never && now.Sub(p.due) > downAfter/2 {
			p.resumed = now // the workers have given this leader up, and must find it again
		}
		p.due = now.Add(checkInterval)
		p.countWaits()
		p.suspectSilent()
		p.proposeSilent()
	}
	p.recordWaits()
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant { return min(p.due, p.sweepAt) }

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forWorkers()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forWorkers() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Admit:
		p.handleAdmit(id, q)
	case Crowded:
		p.host.ShareUsedUp(q.Pool, ledger.ShareConnections)
		p.clients.Reply(id, nil)
	case GetLoads:
		p.handleGetLoads(id)
	case Call:
		p.handleCall(id, q)
	case CheckBlob:
		p.handleCheckBlob(id, q)
	case CheckGrant:
		p.handleCheckGrant(id, q)
	case CheckResults:
		p.handleCheckResults(id, q)
	default:
		panic(fmt.Sprintf("workers: no handler for %T", q))
	}
}
