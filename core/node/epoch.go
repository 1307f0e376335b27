package node

import (
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/machinekit/mark"
	"hb/core/wire"
)

// This file keeps the epochs of a cluster apart (core.Epoch). After a recovery
// the members of the older epoch may still be there, or come back: what they
// send is for another log. They are told so, and stop once it is plain that
// their own epoch has no majority any more. The words for both are here.

// abandonAfter is how long a node of an older epoch must have been without a
// leader before it believes that its epoch is over: if a recovery was a mistake,
// the majority that lives must not stop because of it.
const abandonAfter = 10 * time.Second

// sameLog says whether a frame is of this node's cluster and epoch. Of another
// epoch it is told now and then.
func (n *Node) sameLog(e *wire.Envelope, from netip.AddrPort) bool {
	if string(e.Cluster) != string(n.self.Cluster[:]) {
		n.complainOnce(from.Addr(), errForeign)
		return false
	}
	if core.Epoch(e.Epoch) == n.self.Epoch {
		return true
	}
	if to, ok := n.view.Addr(core.NodeID(e.From)); ok {
		n.tellEpoch(core.NodeID(e.From), to)
	}
	n.complainOnce(from.Addr(), fmt.Errorf("frame of epoch %v of this cluster; here is epoch %v", core.Epoch(e.Epoch), n.self.Epoch))
	return false
}

// fromAnotherEpoch says whether a datagram is from a member of this cluster that
// lives in another epoch of it, and tells it now and then.
func (n *Node) fromAnotherEpoch(tag wire.Tag, id core.NodeID, to netip.AddrPort) bool {
	if !n.self.Joined || tag.IsZero() || tag == n.self.Tag() {
		return false
	}
	if _, known := n.ledger.Directory().Member(id); !known {
		return false
	}
	n.complainOnce(to.Addr(), fmt.Errorf("datagrams of another epoch of this cluster than %v", n.self.Epoch))
	n.tellEpoch(id, to)
	return true
}

// tellEpoch tells a member of another epoch which one this node is of.
func (n *Node) tellEpoch(id core.NodeID, to netip.AddrPort) {
	if n.toldLately(id) {
		return
	}
	n.refuse(id, to, n.epochRefusal())
}

// toldLately notes that a member is told something out of turn, unless that has
// just been done.
func (n *Node) toldLately(id core.NodeID) bool {
	if told, ok := n.strangers.told[id]; ok && n.now < told.Add(tellAgain) {
		return true
	}
	n.strangers.told[id] = n.now
	return false
}

// epochRefusal is what a joiner of another epoch is told.
func (n *Node) epochRefusal() *wire.Refusal {
	return &wire.Refusal{
		Final:  true,
		Reason: fmt.Sprintf("%s is in epoch %v of cluster %s and refuses nodes of other epochs", n.self.Name, n.self.Epoch, n.self.ClusterName),
		Hint:   "hb recover --rejoin moves the log of an older epoch aside and lets its node join again",
	}
}

// superseded hears that this node's cluster has another epoch.
func (n *Node) superseded(from netip.AddrPort, theirs core.Epoch) {
	ours := n.self.Epoch
	switch {
	case theirs.Number() > ours.Number() && n.view.Leaderless() >= abandonAfter:
		n.opts.Marks.Hit(mark.EpochSuperseded)
		n.stop(core.Faultf(core.CodeBadInput, "the cluster %s was recovered without this node: it is in epoch %v, and this node's log in epoch %v (according to %v)",
			n.self.ClusterName, theirs, ours, from).
			WithHint("hb recover --rejoin moves the old log aside, without deleting it, and lets the node join again"))
	case theirs.Number() > ours.Number():
		n.complainOnce(from.Addr(), fmt.Errorf("the cluster %s was recovered there, to epoch %v, but still runs here, in epoch %v: stop the nodes of one of the two", n.self.ClusterName, theirs, ours))
	case theirs.Number() == ours.Number():
		n.complainOnce(from.Addr(), fmt.Errorf("the cluster %s was recovered twice, as epoch %v and epoch %v: stop the nodes of one of the two", n.self.ClusterName, theirs, ours))
	}
}

// ownLog checks that what the disk holds belongs together: a recovery writes the
// identity first.
func (n *Node) ownLog(state *ledger.State) *core.Fault {
	switch {
	case state.Cluster() != n.self.Cluster:
		return core.Faultf(core.CodeBadInput, "the data directory belongs to cluster %s, but its snapshot to %s", n.self.Cluster, state.Cluster())
	case state.Epoch() != n.self.Epoch:
		return core.Faultf(core.CodeBadInput, "the data directory is in epoch %v, but its log in epoch %v: a recovery was not finished", n.self.Epoch, state.Epoch()).
			WithHint("run the same hb recover again to finish it")
	}
	return nil
}
