package node

// clusterSize returns how many members and workers may soon want something of this node, or 0 if
// it cannot know yet. While a cluster starts, the credentials or the gossip may be ahead of the
// list of members.
func (n *Node) clusterSize() int {
	if _, listed := n.ledger.Directory().Member(n.self.ID); !listed {
		return 0
	}
	up, down := n.view.Ledger().Directory().CountWorkers()
	return max(len(n.ledger.Authority().Credentials()), n.membership.Table().Living()) + up + down
}
