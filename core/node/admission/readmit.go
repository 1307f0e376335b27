package admission

import (
	"bytes"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// Readmit asks for a certificate for a member whose own has expired. The answer is an
// [Enrolled] without ForgetAfter. The certificate does not go into the log.
type Readmit struct {
	request
	// Admit names the member by Node and SignKey; its other fields are ignored. The driver
	// has verified that the member holds the private key.
	Admit *wire.Admit
	// SkipRead is as in Enroll.
	SkipRead bool
}

func (p *Part) handleReadmit(id uint64, q Readmit) {
	if self := p.view.Self(); !self.Joined || !p.hasCAKey() {
		p.clients.Reply(id, core.Faultf(core.CodeBusy, "%s does not hold the key of the cluster's certificate authority", self.Name).WithHint("ask another member"))
		return
	}
	if f := p.checkMember(q.Admit); f != nil && q.SkipRead {
		p.clients.Reply(id, unconfirmed(wire.VerdictOf(f)))
		return
	}
	var from source
	c, _ := p.view.Ledger().Authority().Admitted(core.NodeID(q.Admit.Node))
	if p.checkMember(q.Admit) == nil {
		from.pool = c.Worker.GetPool()
	}
	p.paced(id, from, func(bool) { p.readmit(id, q) })
}

func (p *Part) readmit(id uint64, q Readmit) {
	// The member may have left or been forgotten in an entry that this node has not applied.
	p.commit.Read(func(r commit.ReadIndex) {
		if !r.OK {
			p.clients.Reply(id, p.commit.NoQuorum())
			return
		}
		if f := p.checkMember(q.Admit); f != nil {
			p.clients.Reply(id, f)
			return
		}
		c, _ := p.view.Ledger().Authority().Admitted(core.NodeID(q.Admit.Node))
		certificate, _, err := p.notary.Certify(c, p.view.ClusterWall())
		if err != nil {
			p.clients.Reply(id, core.Faultf(core.CodeBusy, "this member cannot make a certificate: %v", err))
			return
		}
		self := p.view.Self()
		p.clients.Reply(id, Enrolled{Certificate: certificate, Cluster: self.Info(), Detector: self.Detector, Routine: c.Worker != nil})
	})
}

// checkMember returns an error unless the ledger has a credential with the ID and signing key of a.
func (p *Part) checkMember(a *wire.Admit) *core.Fault {
	id := core.NodeID(a.Node)
	if t, forgotten := p.view.Ledger().Directory().Forgotten(id); forgotten {
		return core.Faultf(core.CodeBadInput, "%s (%v) was forgotten by its cluster, in log entry %d", t.Name, id, t.Index).
			WithCause(core.CauseForgotten).
			WithHint("to join as a new node, move its data directory away first")
	}
	if c, known := p.view.Ledger().Authority().Admitted(id); !known || !bytes.Equal(c.SignKey, a.SignKey) {
		return core.Faultf(core.CodeDenied, "the cluster knows no member %v with this key", id).
			WithHint("type hb join TOKEN, with a token that hb token create prints on a member")
	}
	return nil
}
