package node

import (
	"strings"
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

// offer has the log say what this node runs: it may have another configuration
// than when it last ran. Without a word it is taken to run any command.
func (n *Node) offer() {
	if n.now < n.offering.again || !n.offerDue() {
		return
	}
	n.offering.flying = true
	n.offering.again = n.now.Add(offerAgain)
	o := n.ledger.Offerable(n.self.Offer)
	o.Node = uint64(n.self.ID)
	n.commit.Propose(&wire.Command{Body: &wire.Command_Offer{Offer: o}}, func(a commit.Result) {
		n.offering.flying = false
		if !ledger.SameOffer(o, n.ledger.Offerable(n.self.Offer)) {
			n.offering.again = n.now // reconfigured meanwhile
		}
		if f := a.Err(); f != nil && f.Code != core.CodeNoQuorum && f.Code != core.CodeTimeout {
			n.log(true, "the cluster refuses the tasks that this node's hb.toml defines: "+f.Message)
		}
	})
}

// reconfigured takes over other options. The log hears of the offer with the same
// step.
func (n *Node) reconfigured(ev Reconfigured) {
	n.opts.Slots, n.self.Offer, n.offering.again = max(1, ev.Slots), ev.Offer, n.now
	n.runners.Do(n.now, runner.Resized{Slots: n.opts.Slots, Has: n.self.Offer.GetHas()})
	n.reportLoad(true)
}

// OfferText says in words what a member runs, behind its name and "runs".
func OfferText(o *wire.Offer) string {
	words := []string{}
	if o.Free {
		words = append(words, "any command")
	}
	for _, d := range o.Tasks {
		words = append(words, d.Name)
	}
	if len(words) == 0 {
		words = append(words, "nothing")
	}
	text := strings.Join(words, ", ")
	for _, u := range o.Unable {
		text += "; " + UnableText(u)
	}
	if len(o.UnknownUsers) > 0 {
		text += "; no commands of " + strings.Join(o.UnknownUsers, ", ")
	}
	return text
}

// UnableText says what a member cannot run, and why, behind its name.
func UnableText(u *wire.Unable) string {
	words := []string{}
	if u.GetFree() {
		words = append(words, "any command")
	}
	return "cannot run " + strings.Join(append(words, u.GetTasks()...), ", ") + ": " + u.GetWhy()
}

// commandText is what a spec has run: a command, or a task and its arguments.
func commandText(spec *wire.Spec) string {
	if len(spec.GetArgv()) > 0 {
		return strings.Join(spec.Argv, " ")
	}
	return strings.Join(append([]string{spec.GetName()}, spec.GetArgs()...), " ")
}

// offered says whether the log says what this node runs, as far as it can. It is asked
// with every step, and compares only what has changed.
func (n *Node) offered() bool {
	level := n.ledger.Features()
	if level < core.FeaturesNamedTasks {
		return true
	}
	m, known := n.ledger.Member(n.self.ID)
	if !known {
		return false
	}
	if now := (offerSeen{m.Offer, n.self.Offer, level}); now != n.offering.seen {
		n.offering.seen, n.offering.same = now, ledger.SameOffer(m.Offer, n.ledger.Offerable(n.self.Offer))
	}
	return n.offering.same
}

// offerDue says whether that is to be mended.
func (n *Node) offerDue() bool {
	m, known := n.ledger.Member(n.self.ID)
	return known && m.State == ledger.Up && !n.offering.flying && n.life.leaving == nil && !n.offered()
}

// nextOffer is when offer has something to do.
func (n *Node) nextOffer() core.Instant {
	if n.offerDue() {
		return n.offering.again
	}
	return core.Never
}
