package node

import (
	"hb/core"
	"hb/core/wire"
)

// ResumeCluster ends the pause of a cluster that was restored paused. It is answered by nil,
// also if there is no pause.
type ResumeCluster struct{}

func (ResumeCluster) request() {}

func (n *Node) resumeCluster(id uint64, _ ResumeCluster) {
	n.readFor(id, func() {
		if n.ledger.Features() < core.FeaturesPause || !n.ledger.Paused() {
			n.reply(id, nil, true)
			return
		}
		n.proposeFor(id, &wire.Command{Body: &wire.Command_Unpause{Unpause: &wire.Unpause{}}}, func(a answer) {
			n.whenApplied(a.fence.Index(), func() {
				if n.asks(id) {
					n.reply(id, nil, true)
				}
			})
		})
	})
}
