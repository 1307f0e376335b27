package node

import (
	"hb/core"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// ResumeCluster ends the pause of a cluster that was restored paused. It is answered by nil,
// also if there is no pause.
type ResumeCluster struct{ requests.Base }

func (n *Node) resumeCluster(id uint64, _ ResumeCluster) {
	n.commit.ReadFor(id, func() {
		if n.ledger.Features() < core.FeaturesPause || !n.ledger.Paused() {
			n.clients.Reply(id, nil)
			return
		}
		n.commit.ProposeFor(id, &wire.Command{Body: &wire.Command_Unpause{Unpause: &wire.Unpause{}}}, func(a commit.Result) {
			n.commit.WhenApplied(a.Fence.Index(), func() {
				if n.clients.IsOpen(id) {
					n.clients.Reply(id, nil)
				}
			})
		})
	})
}
