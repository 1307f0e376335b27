package workers

import (
	"fmt"

	"hb/core"
	"hb/core/wire"
)

// Admit asks whether a new connection belongs to a worker of this cluster. The answer is an
// [Admission]. If it does, Host.Disconnect is called once the worker has gone.
type Admit struct {
	request
	Peer Peer
	// Confirm makes a member whose log may lag ask the leader before it refuses.
	Confirm bool
}

// An Admission is the answer to [Admit]. Exactly one of its fields is set.
type Admission struct {
	// Pool is the pool of the worker, if the peer is a worker of this cluster.
	Pool string
	// Refusal is an encoded frame that tells the peer why it is not admitted.
	Refusal []byte
}

// Crowded reports that the driver has refused, closed or delayed connections of a pool that has too many.
// The answer is nil.
type Crowded struct {
	request
	Pool string
}

func (p *Part) handleAdmit(id uint64, q Admit) {
	w := q.Peer
	if pool := p.poolOf(w); pool != "" {
		p.keys[w.ID] = w.Key
		p.clients.Reply(id, Admission{Pool: pool})
		return
	}
	if _, forgotten := p.view.Ledger().Directory().Forgotten(w.ID); q.Confirm && !forgotten {
		p.commit.ReadFor(id, func() { p.handleAdmit(id, Admit{Peer: w}) })
		return
	}
	p.complain(w, errNotAdmitted)
	p.clients.Reply(id, Admission{Refusal: wire.EncodeEnvelope(p.address(w.ID, p.refusal(w.ID)))})
}

// refuse tells a machine that it is no worker of this cluster, and disconnects it.
func (p *Part) refuse(to Peer) {
	p.sendTo(to, p.refusal(to.ID))
	p.host.Disconnect(to.ID, to.Key)
}

// refusal returns the frame for a machine that is no worker of this cluster.
func (p *Part) refusal(id core.NodeID) *wire.Envelope {
	r := &wire.Refusal{
		Final:  p.view.Leading(), // another member may lag
		Reason: "the cluster does not know this worker: it has left, or the cluster was restored from an earlier backup",
		Hint:   "hb join TOKEN HOST makes this machine a worker again",
	}
	if t, ok := p.view.Ledger().Directory().Forgotten(id); ok {
		r.Final, r.Forgotten = true, true
		r.Reason = fmt.Sprintf("%s (%v) was forgotten by its cluster, in log entry %d", t.Name, id, t.Index)
	}
	return &wire.Envelope{Body: &wire.Envelope_Refusal{Refusal: r}}
}
