package node

import (
	"hb/core/consensus/replog"
	"hb/core/tasks/rolling"
)

// carryRolling carries out one effect of the machine that gives members their turns.
func (n *Node) carryRolling(f rolling.Effect) {
	if f.Note != "" {
		n.log(f.Warn, f.Note)
	}
	if to := n.successor(n.self.ID); f.HandOver && to != 0 {
		n.replogStep(replog.Transfer{To: to})
	}
	if f.Propose != nil && n.leading {
		n.commit.Enqueue(f.Propose)
	}
}
