package values

import (
	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/wire"
)

// Set asks to set or unset a value. The answer is a [View] of its key, sent once this
// node has applied the command.
type Set struct {
	request
	Command *wire.SetValue
	// Secret has the value encrypted before it goes into the log.
	Secret bool
	// Admin and OwnersOnly are as in wire.Command.
	Admin, OwnersOnly bool
}

func (p *Part) handleSet(id uint64, q Set) {
	if p.view.Ledger().Features() < core.FeaturesValues {
		p.clients.Reply(id, cluster.Unsupported("shared values"))
		return
	}
	set := q.Command
	if q.Secret {
		var f *core.Fault
		if set, f = p.host.Seal(set); f != nil {
			p.clients.Reply(id, f)
			return
		}
	}
	c := &wire.Command{Admin: q.Admin, OwnersOnly: q.OwnersOnly, Body: &wire.Command_SetValue{SetValue: set}}
	p.commit.ProposeFor(id, c, func(r commit.Result) {
		// The leader may answer before this node has the entry, and the client must be
		// able to read its own write here.
		p.commit.WhenApplied(r.Fence.Index(), func() {
			if p.clients.IsOpen(id) {
				p.clients.Reply(id, p.lookup([]string{q.Command.Key}))
			}
		})
	})
}
