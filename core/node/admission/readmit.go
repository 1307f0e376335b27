package admission

import (
	"bytes"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// This file is the way back of a member whose certificate has ended, since it was off for
// long: no stream takes it, so that it cannot ask for another as a member does. A voter
// holds the authority's key, and makes itself one (keepCertificate). Any other member asks
// at the door, like a machine that has none yet, by its ID and the key that the log has
// for it. What it is given there lets it in; the log brings the next as always.
//
// Who was forgotten, or has left, has no key in the log any more: a majority confirms
// that before anything is signed. So the end of a certificate keeps nobody out whom the
// cluster counts as a member, and lets nobody in whom it does not.

// Readmit is the request of such a member. Of Admit only Node and SignKey count; the
// driver has seen a proof that the member holds the private key.
type Readmit struct {
	request
	Admit *wire.Admit
	// Unread is that of Enroll.
	Unread bool
}

// readmit makes a certificate, if this node can and the member is one.
func (n *Part) readmit(id uint64, q Readmit) {
	refused := n.whyNotReadmit(q.Admit)
	switch {
	case !n.view.Self().Joined || len(n.opened) == 0:
		n.clients.Reply(id, core.Faultf(core.CodeBusy, "%s does not hold the key of the cluster's certificate authority", n.view.Self().Name).WithHint("ask another member"))
		return
	case refused != nil && q.Unread:
		n.clients.Reply(id, asFarAsKnown(wire.VerdictOf(refused)))
		return
	}
	n.commit.Read(func(res commit.ReadIndex) {
		if !res.OK {
			n.clients.Reply(id, n.commit.NoQuorum())
			return
		}
		if refused := n.whyNotReadmit(q.Admit); refused != nil {
			n.clients.Reply(id, refused)
			return
		}
		c, _ := n.view.Ledger().Credential(core.NodeID(q.Admit.Node))
		certificate, _, err := n.opts.Notary.Certify(c, n.view.ClusterWall())
		if err != nil {
			n.clients.Reply(id, core.Faultf(core.CodeBusy, "this member cannot make a certificate: %v", err))
			return
		}
		n.clients.Reply(id, Enrolled{Certificate: certificate, Cluster: n.view.Self().Info(), Detector: n.view.Self().Detector})
	})
}

// whyNotReadmit says why a machine is no member, as far as this node's log goes.
func (n *Part) whyNotReadmit(a *wire.Admit) *core.Fault {
	id := core.NodeID(a.Node)
	if t, was := n.view.Ledger().Forgotten(id); was {
		return core.Faultf(core.CodeBadInput, "%s (%v) was forgotten by its cluster, in log entry %d", t.Name, id, t.Index).
			WithHint("to join as a new node, move its data directory away first")
	}
	if c, known := n.view.Ledger().Credential(id); !known || !bytes.Equal(c.SignKey, a.SignKey) {
		return core.Faultf(core.CodeDenied, "the cluster knows no member %v with this key", id).
			WithHint("type hb join TOKEN, with a token that hb token create prints on a member")
	}
	return nil
}

// Certified is the driver's request to go by a further certificate that it has got this
// node, and that ends at that Unix time.
type Certified struct {
	request
	Until int64
}

// certified takes note of it, and asks for the next by way of the log at once.
func (n *Part) certified(until int64) {
	n.until, n.asked = until, 0
	n.lookSoon(0)
}

// certifyItself makes this node another certificate in the place of one that has ended,
// if it holds the authority's key; false if it does not. When a cluster was off as a
// whole, there is nobody whom it could ask.
func (n *Part) certifyItself(c *wire.Credential) bool {
	if len(n.opened) == 0 {
		return false
	}
	certificate, until, err := n.opts.Notary.Certify(c, n.view.ClusterWall())
	if err != nil {
		n.complainOfNotary("no certificate for this node", err)
		return false
	}
	n.host.SaveCertificate(certificate)
	n.out.Log(false, "this node's certificate had expired; it has made itself a new one, valid until "+core.Stamp(until))
	n.certified(until)
	return true
}
