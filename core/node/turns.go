package node

import (
	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/tasks/rolling"
)

// voterNodes are the nodes that vote.
func (n *Node) voterNodes() (ids []core.NodeID) {
	for _, raft := range n.replog.Voters() {
		if id, known := n.nodeOf(raft); known {
			ids = append(ids, id)
		}
	}
	return ids
}

// carryRolling carries out one effect of the machine that gives members their turns.
func (n *Node) carryRolling(f rolling.Effect) {
	if f.Note != "" {
		n.log(f.Warn, f.Note)
	}
	if to := n.successor(n.self.id); f.HandOver && to != 0 {
		n.replogStep(replog.Transfer{To: to})
	}
	if f.Propose != nil && n.leading {
		n.enqueue(f.Propose)
	}
}
