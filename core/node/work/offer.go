package work

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// offerAgain is how long this node waits before it says once more what it runs,
// when the log did not take it.
const offerAgain = time.Second

// offering is this node's word on what it runs, on its way to the log.
type offering struct {
	flying bool
	again  core.Instant
	seen   offerSeen
	same   bool // what SameOffer said of seen
}

// offerSeen is what offered depends on. Offers are replaced, never changed in place.
type offerSeen struct {
	logged, own *wire.Offer
	level       core.Features
}

// AdvanceOffer has the log say what this node runs: it may have another configuration
// than when it last ran. Without a word it is taken to run any command.
func (n *Part) AdvanceOffer() {
	if n.view.Now() < n.offering.again || !n.offerDue() {
		return
	}
	n.offering.flying = true
	n.offering.again = n.view.Now().Add(offerAgain)
	o := n.view.Ledger().Offerable(n.view.Self().Offer)
	o.Node = uint64(n.view.ID())
	n.commit.Propose(&wire.Command{Body: &wire.Command_Offer{Offer: o}}, func(a commit.Result) {
		n.offering.flying = false
		if !ledger.SameOffer(o, n.view.Ledger().Offerable(n.view.Self().Offer)) {
			n.offering.again = n.view.Now() // reconfigured meanwhile
		}
		if f := a.Err(); f != nil && f.Code != core.CodeNoQuorum && f.Code != core.CodeTimeout {
			n.out.Log(true, "the cluster refuses the tasks that this node's hb.toml defines: "+f.Message)
		}
	})
}

// Reconfigured takes over another number of slots, and the offer that the view now has.
// The log hears of the offer in the same step.
func (n *Part) Reconfigured(slots int) {
	n.slots, n.offering.again = max(1, slots), n.view.Now()
	n.StepRunner(runner.Resized{Slots: n.slots, Has: n.view.Self().Offer.GetHas()})
	n.reportLoad(true)
}

// OfferCommitted says whether the log says what this node runs, as far as it can. It is asked
// with every step, and compares only what has changed.
func (n *Part) OfferCommitted() bool {
	level := n.view.Ledger().Features()
	if level < core.FeaturesNamedTasks {
		return true
	}
	m, known := n.view.Ledger().Member(n.view.ID())
	if !known {
		return false
	}
	if now := (offerSeen{m.Offer, n.view.Self().Offer, level}); now != n.offering.seen {
		n.offering.seen, n.offering.same = now, ledger.SameOffer(m.Offer, n.view.Ledger().Offerable(n.view.Self().Offer))
	}
	return n.offering.same
}

// offerDue says whether that is to be mended.
func (n *Part) offerDue() bool {
	m, known := n.view.Ledger().Member(n.view.ID())
	return known && m.State == ledger.Up && !n.offering.flying && !n.host.Leaving() && !n.OfferCommitted()
}

// nextOffer is when offer has something to do.
func (n *Part) nextOffer() core.Instant {
	if n.offerDue() {
		return n.offering.again
	}
	return core.Never
}
