package node

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// This file is the leader's care for members that come and go: who joined by a token that
// says so is forgotten after being down for long (ledger/lapse.go).

const (
	// lapseEvery is how often the leader looks for such members.
	lapseEvery = 5 * time.Second
	// lapseGrace bounds how long a new leader waits before it forgets anybody, if the
	// token does not say less: after a power cut the machines that were off with it are on
	// their way back, some later than others.
	lapseGrace = time.Hour
)

// forgetLapsed has the log forget the members whose time is over. A voter is kept: the others
// may need it for a majority, and give its place to another member where there is one.
func (n *Node) forgetLapsed() {
	if n.clock == 0 || n.view.ClockPending() || n.now < n.agreement.lapses {
		return
	}
	n.agreement.lapses = n.now.Add(lapseEvery)
	led := n.now.Sub(n.agreement.begun)
	for _, m := range n.ledger.Members() {
		at, ever := n.ledger.LapsesAt(m)
		if !ever || n.view.ExpiryWall() < at || led < min(lapseGrace, time.Duration(at-m.SinceNanos)) || !n.mayLapse(m) {
			continue
		}
		n.log(false, fmt.Sprintf("%s has been down for %v, so the cluster forgets it: its join token says so (--forget-after)", m.Row.Name, core.FormatDuration(time.Duration(at-m.SinceNanos))))
		forget := &wire.Forget{Node: m.Row.Id, Instance: m.Row.Instance, Lapsed: true}
		n.commit.Propose(&wire.Command{Body: &wire.Command_Forget{Forget: forget}}, func(commit.Result) {})
	}
}

// mayLapse reports whether a member that the log calls down is none that votes, or learns
// to, nor one that has just come back.
func (n *Node) mayLapse(m *wire.Agreed) bool {
	row, seen := n.membership.Table().Get(core.NodeID(m.Row.Id))
	return n.replog.Role(core.RaftID(m.Row.Raft)) == "member" && !(seen && row.Living())
}
