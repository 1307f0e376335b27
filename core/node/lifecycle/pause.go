package lifecycle

import (
	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// ResumeCluster ends the pause of a cluster that was restored paused. It is answered by nil,
// also if there is no pause.
type ResumeCluster struct{ request }

func (n *Part) resumeCluster(id uint64, _ ResumeCluster) {
	n.commit.ReadFor(id, func() {
		if n.view.Ledger().Features() < core.FeaturesPause || !n.view.Ledger().Paused() {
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
