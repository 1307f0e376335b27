package node

import (
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// This file deals with nodes that speak for a start of a member that is over, as
// the log knows: a data directory was put back from a backup, which has forgotten
// the later starts and what they promised, or another process runs with a copy of
// it. Such a node would wait for ever: nobody listens to it. So whoever hears it
// tells it, and it stops.

// outdated says whether a later start of a member is agreed on than this one.
func (n *Node) outdated(id core.NodeID, start core.Instance) bool {
	m, known := n.ledger.Directory().Member(id)
	return known && start < core.Instance(m.Row.Instance)
}

// startOver says whether a start of a member is over: it is outdated, or has said
// itself that it ends. The text is for that node.
func startOver(s *ledger.State, id core.NodeID, start core.Instance) (why string, over bool) {
	m, known := s.Directory().Member(id)
	switch {
	case !known:
	case start < core.Instance(m.Row.Instance):
		return fmt.Sprintf("the data directory of %s is outdated (start %d; the cluster has seen start %d, at %s)", m.Row.Name, start, m.Row.Instance, m.Row.Addr), true
	case start == core.Instance(m.Row.Instance) && m.State == directory.Down && cluster.Graceful(m.Reason):
		return fmt.Sprintf("the data directory of %s is outdated", m.Row.Name), true
	}
	return "", false
}

// fromEarlierStart says whether what a member sent comes from an outdated start,
// and tells the sender now and then. One that has said that it ends is still
// heard, since it may be about to; if it is, it takes no notice.
func (n *Node) fromEarlierStart(id core.NodeID, start core.Instance, to netip.AddrPort) bool {
	why, over := startOver(n.ledger, id, start)
	if over && id != n.self.ID && !n.toldLately(id) {
		for _, at := range n.whereTold(id, to) {
			n.refuse(id, at, startRefusal(why, start))
		}
	}
	return over && n.outdated(id, start)
}

// sourceAgain is how often this node knocks where a datagram claims to come from,
// and no member is known to be: once in that time, whatever comes.
const sourceAgain = time.Minute

// whereTold is where a member is told what a datagram calls for: at the address
// that it is known to have. Anybody can play a datagram again, from a made-up
// source, to have streams opened there; but the member may have moved, so at times
// it is told there, too.
func (n *Node) whereTold(id core.NodeID, source netip.AddrPort) (list []netip.AddrPort) {
	known, is := n.view.Addr(id)
	if is {
		list = append(list, known)
	}
	if source.IsValid() && source != known && (n.strangers.sourceTold == 0 || n.now >= n.strangers.sourceTold.Add(sourceAgain)) {
		n.strangers.sourceTold = n.now
		list = append(list, source)
	}
	return list
}

func startRefusal(why string, start core.Instance) *wire.Refusal {
	return &wire.Refusal{
		Final: true, Start: uint32(start),
		Reason: why + ": the directory was restored from a backup, or copied",
		Hint:   "unless a copy runs elsewhere, set the old log aside: hb recover --rejoin",
	}
}

// stopIfStartEnded stops a follower whose log says that its current start has already ended.
// Its peers may be unable to tell it: if both starts began at about the same time by their
// clocks, the peers can take all of its datagrams for replays.
func (n *Node) stopIfStartEnded() {
	if n.leading || n.stopped || n.leader().ID == 0 || n.outdated(n.self.ID, n.self.Instance) {
		return
	}
	if why, over := startOver(n.ledger, n.self.ID, n.self.Instance); over {
		n.outrun(startRefusal(why, n.self.Instance))
	}
}

// outrun ends this node, unless it is about to end anyway.
func (n *Node) outrun(r *wire.Refusal) {
	if !n.lifecycle.Stopping() {
		n.stop(core.Faultf(core.CodeBadInput, "%s", r.Reason).WithHint("%s", r.Hint))
	}
}
