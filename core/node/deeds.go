package node

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file is by whom: what the log is asked for at the word of a user of this machine
// says so.

// signed is a command with the user who asked for it by a request, if that is known, and if
// all members know such commands.
func (n *Node) signed(id uint64, c *wire.Command) *wire.Command {
	if n.ledger.Features() >= core.FeaturesByWhom {
		c.User = n.clients.users[id]
	}
	if n.ledger.Features() < core.FeaturesOwners {
		ledger.StripRights(c)
	}
	if n.ledger.Features() < core.FeaturesFetchPlan {
		ledger.StripFetchPlan(c)
	}
	return c
}

// record has the log say what somebody did here that no other command tells.
func (n *Node) record(id uint64, subject, text string) {
	c := n.signed(id, &wire.Command{Body: &wire.Command_Deed{Deed: &wire.Deed{Subject: subject, Text: text}}})
	if c.User != "" {
		n.propose(c, func(answer) {})
	}
}

// tellActs tells, as events, what was done to the cluster after an entry, where the log's
// entries themselves have not been applied here.
func (n *Node) tellActs(after uint64) {
	for _, a := range n.ledger.Acts() {
		ev := ledger.EventOf(a)
		rec := Record{Wall: a.Nanos, Index: a.Index, Kind: ev.Kind, Subject: ev.Subject, Detail: ev.Detail, By: a.By}
		if a.Index > after && !n.clients.events.Has(rec) {
			n.emitAt(rec)
		}
	}
}
