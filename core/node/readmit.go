package node

import (
	"bytes"

	"hb/core"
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
	Admit *wire.Admit
	// Unread is that of Enroll.
	Unread bool
}

func (Readmit) request() {}

// readmit makes a certificate, if this node can and the member is one.
func (n *Node) readmit(id uint64, q Readmit) {
	refused := n.whyNotReadmit(q.Admit)
	switch {
	case !n.self.joined || len(n.admission.opened) == 0:
		n.reply(id, core.Faultf(core.CodeBusy, "%s does not hold the key of the cluster's certificate authority", n.opts.Name).WithHint("ask another member"), true)
		return
	case refused != nil && q.Unread:
		n.reply(id, asFarAsKnown(wire.VerdictOf(refused)), true)
		return
	}
	n.readIndex(true, func(res readResult) {
		if !res.ok {
			n.reply(id, n.noQuorum(), true)
			return
		}
		if refused := n.whyNotReadmit(q.Admit); refused != nil {
			n.reply(id, refused, true)
			return
		}
		c, _ := n.ledger.Credential(core.NodeID(q.Admit.Node))
		certificate, _, err := n.opts.Notary.Certify(c, n.clusterWall())
		if err != nil {
			n.reply(id, core.Faultf(core.CodeBusy, "this member cannot make a certificate: %v", err), true)
			return
		}
		n.reply(id, EnrolledView{Certificate: certificate, Cluster: n.clusterView(), Detector: n.opts.Detector}, true)
	})
}

// whyNotReadmit says why a machine is no member, as far as this node's log goes.
func (n *Node) whyNotReadmit(a *wire.Admit) *core.Fault {
	id := core.NodeID(a.Node)
	if t, was := n.ledger.Forgotten(id); was {
		return core.Faultf(core.CodeBadInput, "%s (%v) was forgotten by its cluster, in log entry %d", t.Name, id, t.Index).
			WithHint("to join as a new node, move its data directory away first")
	}
	if c, known := n.ledger.Credential(id); !known || !bytes.Equal(c.SignKey, a.SignKey) {
		return core.Faultf(core.CodeDenied, "the cluster knows no member %v with this key", id).
			WithHint("type hb join TOKEN, with a token that hb token create prints on a member")
	}
	return nil
}

// Certified is the driver's request to go by a further certificate that it has got this
// node, and that ends at that Unix time.
type Certified struct{ Until int64 }

func (Certified) request() {}

// Forgotten is the driver's word that the cluster has forgotten this node, as a member has
// told it at the door. It is answered by nothing: the node ends.
type Forgotten struct{ Why *core.Fault }

func (Forgotten) request() {}

// certified takes note of it, and asks for the next by way of the log at once.
func (n *Node) certified(until int64) {
	n.admission.until, n.admission.asked = until, 0
	n.lookSoon(0)
}

// certifyItself makes this node another certificate in the place of one that has ended,
// if it holds the authority's key; false if it does not. When a cluster was off as a
// whole, there is nobody whom it could ask.
func (n *Node) certifyItself(c *wire.Credential) bool {
	if len(n.admission.opened) == 0 {
		return false
	}
	certificate, until, err := n.opts.Notary.Certify(c, n.clusterWall())
	if err != nil {
		n.complainOfNotary("no certificate for this node", err)
		return false
	}
	n.put(SaveCertificate{Certificate: certificate})
	n.log(false, "this node's certificate had expired; it has made itself a new one, valid until "+core.Stamp(until))
	n.certified(until)
	return true
}
