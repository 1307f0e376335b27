package node

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/membership/detect"
	"hb/core/membership/member"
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
	// desertedPeriods is for how many periods of the failure detector an only voter takes the
	// silence of all other members for a fault of its own link.
	desertedPeriods = 10
)

// forgetLapsed has the log forget the members whose time is over. A voter is kept: the others
// may need it for a majority, and give its place to another member where there is one.
func (n *Node) forgetLapsed() {
	if n.clock == 0 || n.view.ClockPending() || n.now < n.agreement.lapses {
		return
	}
	n.agreement.lapses = n.now.Add(lapseEvery)
	led := n.now.Sub(n.agreement.begun)
	for _, m := range append(n.view.Ledger().Directory().All(), ledger.Unstarted(n.ledger)...) {
		at, ever := n.ledger.LapsesAt(m)
		wall := n.view.ExpiryWall()
		if row, _ := n.membership.Table().Get(core.NodeID(m.Row.Id)); row.Status == core.Dead && min(led, n.now.Sub(row.Since)) >= time.Duration(at-m.SinceNanos) {
			wall = n.view.ClusterWall() // the monotonic clock confirms it, so no witness is needed
		} else if directory.IsWorker(m) && n.workers.Silence(core.NodeID(m.Row.Id)) >= time.Duration(at-m.SinceNanos) {
			wall = n.view.ClusterWall()
		}
		if !ever || wall < at || led < min(lapseGrace, time.Duration(at-m.SinceNanos)) || !n.mayLapse(m) {
			continue
		}
		n.log(false, fmt.Sprintf("%s has been down for %v, so the cluster forgets it: its join token says so (--forget-after)", m.Row.Name, core.FormatDuration(time.Duration(at-m.SinceNanos))))
		forget := &wire.Forget{Node: m.Row.Id, Instance: m.Row.Instance, Lapsed: true}
		n.commit.Decide(&wire.Command{Body: &wire.Command_Forget{Forget: forget}}, func(commit.Result) {})
	}
}

// mayLapse reports whether a member that the log calls down is none that votes, or learns
// to, nor one that has just come back.
func (n *Node) mayLapse(m *wire.Agreed) bool {
	row, seen := n.membership.Table().Get(core.NodeID(m.Row.Id))
	return n.replog.Role(core.RaftID(m.Row.Raft)) == "member" && !(seen && row.Living())
}

// withDeserted returns a factory whose detectors judge the last ephemeral members of an only voter. A node
// that hears nobody usually leaves the judging to others, but here nobody else could agree that
// they are down. One permanent member may be among them, as a cluster of two has no gate either.
func withDeserted(factory detect.Factory, n *Node) detect.Factory {
	deserted := func() bool {
		if !n.leading || len(n.replog.Conf().GetVoters()) > 1 || n.now.Sub(n.agreement.begun) < desertedPeriods*n.self.Period {
			return false
		}
		heard, permanent := false, 0
		n.membership.Table().Each(func(row member.Row) bool {
			if row.ID != n.self.ID && row.Living() {
				if heard = n.hearsSince(row.ID, desertedPeriods); !n.ledger.Authority().Ephemeral(row.ID) {
					permanent++
				}
			}
			return !heard && permanent <= 1
		})
		return !heard && permanent <= 1
	}
	return func(o detect.Options) detect.Detector {
		o.Deserted = deserted
		return factory(o)
	}
}
