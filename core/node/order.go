package node

import (
	"hb/core"
	"hb/core/wire"
)

// notInVain goes on unless a task would wait in vain for others. A submit is judged by the log
// alone, for it may be a repeated one; this is for whoever only asks.
func (n *Node) notInVain(id uint64, spec *wire.Spec, then func()) {
	if n.ledger.InVain(spec) == nil {
		then()
		return
	}
	n.commit.ReadFor(id, func() {
		c := &wire.Submit{Task: make([]byte, len(core.TaskID{})), Spec: spec}
		judge := func(*wire.Task) {
			if f := n.ledger.InVain(spec, c.Met...).Fault(); f != nil {
				n.clients.Reply(id, f)
				return
			}
			then()
		}
		if n.ledger.HasArchived() {
			n.vouch(id, c, judge)
			return
		}
		judge(nil)
	})
}
