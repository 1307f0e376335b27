package fitness

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/health"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/wire"
)

// This file feeds core/links/health with what the node observes, and acts on its verdicts.

const (
	// observeEvery is how often members and links are observed.
	observeEvery = time.Second
	// reportOverdue is when the leader misses a member's load reports: two in a
	// row are lost by then.
	reportOverdue = 2*cluster.LoadInterval + cluster.LoadInterval/2
)

// Health returns one word about this node's place in the cluster.
func (n *Part) Health() string {
	switch {
	case n.view.Members().Isolated():
		return "isolated"
	case n.view.Leader().ID == 0:
		return "no-quorum"
	case n.Obstacle() != "" || n.troubled() || n.view.Ledger().QueueFull():
		return "degraded"
	}
	return "healthy"
}

// troubled reports whether a member is down, suspected, unfit or impaired, or a link is broken.
func (n *Part) troubled() bool {
	if n.look {
		report := n.Report()
		n.look, n.anyTrouble = false, len(report.Links)+len(report.Members) > 0 || n.someInTrouble()
	}
	return n.anyTrouble
}

func (n *Part) someInTrouble() bool {
	for _, m := range n.view.Ledger().Members() {
		if p := n.view.Peer(core.NodeID(m.Row.Id)); m.State == ledger.Down || m.State == ledger.Up && p.NoSlots() {
			return true
		}
	}
	trouble := false
	n.view.Table().Each(func(row member.Row) bool {
		trouble = row.Status == core.Suspect || row.Status == core.Dead || n.view.Members().Unreachable(row.ID)
		return !trouble
	})
	return trouble
}

// Advance emits an event when the node's health has changed for long enough.
func (n *Part) Advance() {
	if !n.view.Self().Joined {
		return
	}
	if n.observed == 0 || n.view.Now().Sub(n.observed) >= observeEvery {
		n.observe()
	}
	if word := n.Health(); n.local.SetState(n.view.Now(), word) {
		n.host.HealthChanged(word)
	}
}

// Next returns when tellHealth has something to do. A member that does not
// lead observes only when something else wakes it.
func (n *Part) Next() core.Instant {
	switch {
	case !n.view.Self().Joined:
		return core.Never
	case n.observed == 0:
		return n.view.Now()
	case n.view.Leading():
		return core.Earlier(n.local.Next(), n.observed.Add(2*observeEvery))
	}
	return n.local.Next()
}

// observe brings the round trip, the watched links and the verdicts up to date.
func (n *Part) observe() {
	n.observed = n.view.Now()
	n.host.MeasureRoundTrip()
	if n.view.Leading() {
		n.ReportLinks(n.view.ID(), n.host.BrokenLinks())
		n.step(health.Look{Members: n.observations(), Commit: n.view.Log().Commit(), Period: n.view.Self().Period})
		n.reportHealth()
	}
	n.host.WatchLinks()
	n.look = n.look || n.anyTrouble || n.monitor.Report() != nil || n.view.Ledger().Health() != nil
}

// observations returns what this leader knows of each member that is up.
func (n *Part) observations() (all []health.Observation) {
	match := n.host.Matches()
	for _, m := range n.view.Ledger().Members() {
		id := core.NodeID(m.Row.Id)
		if m.State != ledger.Up {
			continue
		}
		p := n.view.Peer(id)
		o := health.Observation{
			Node: id, Instance: core.Instance(m.Row.Instance), NoSlots: p.NoSlots(), Index: p.Applied, At: p.Heard,
		}
		if row, ok := n.view.Table().Get(id); ok && (row.Status == core.Alive || row.Living() && n.view.Members().Unreachable(id)) {
			o.NoPath = n.view.PathDown(id) // for any other the failure detector decides
		}
		if index, votes := match[core.RaftID(m.Row.Raft)]; votes {
			o.Index, o.At = index, n.view.Now()
		} else if id != n.view.ID() && n.view.Now().Sub(max(p.Datagram, n.host.LeadingSince())) >= reportOverdue && n.view.Wall()-m.SinceNanos >= int64(reportOverdue) {
			n.host.ExpectDatagram(id)
		}
		all = append(all, o)
	}
	return all
}

// carryHealth carries out one effect of the monitor.
func (n *Part) carryHealth(f health.Effect) {
	switch f := f.(type) {
	case health.Judged:
		why := f.Verdict.String()
		if f.Verdict == health.NoSlots {
			why = "" // the dispatcher counts slots itself, and sooner
		}
		n.host.Judged(f.Node, why)
	case health.Down:
		down := &wire.MemberDown{Reason: ledger.Unreachable}
		if n.view.Ledger().Features() < core.FeaturesHealth {
			down.Reason = ledger.Unsteady
		}
		for _, o := range f.Members {
			down.Ids, down.Instances = append(down.Ids, uint64(o.Node)), append(down.Instances, uint32(o.Instance))
		}
		n.host.ProposeDown(down)
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// reportHealth proposes the monitor's report if the log has another.
func (n *Part) reportHealth() {
	report := n.monitor.Report()
	if n.reporting || n.view.Ledger().Features() < core.FeaturesHealth || proto.Equal(report, n.view.Ledger().Health()) {
		return
	}
	if report == nil {
		report = &wire.Health{}
	}
	n.reporting = true
	n.commit.Propose(&wire.Command{Body: &wire.Command_SetHealth{SetHealth: report}}, func(commit.Result) { n.reporting = false })
}

// Report returns the leader's report together with this node's own broken links.
func (n *Part) Report() *wire.Health {
	report := n.view.Ledger().Health()
	if n.view.Leading() {
		report = n.monitor.Report()
	}
	return &wire.Health{Links: health.Merge(append(n.host.BrokenLinks(), report.GetLinks()...)), Members: report.GetMembers()}
}

// QuorumWithout reports whether this leader's voters have a quorum when only
// those members take part that can work and for which away returns false.
func (n *Part) QuorumWithout(away func(core.NodeID) bool) bool {
	present := func(id core.NodeID) bool {
		m, known := n.view.Ledger().Member(id)
		return known && m.State == ledger.Up && n.monitor.Verdict(id).Votes() && !away(id)
	}
	return health.Quorum(n.view.Voters(), present, n.Report().Links)
}

// Obstacle returns why this node cannot start tasks now, or "".
func (n *Part) Obstacle() string {
	if n.disk.stalled(n.view.Now()) {
		return "the disk of its data directory takes no writes" // it hangs, or is full
	}
	return n.local.Obstacle
}

// CheckObstacle returns the obstacle, and logs a change.
func (n *Part) CheckObstacle() string {
	why := n.Obstacle()
	switch changed := n.local.ObstacleChanged(why); {
	case changed && why == "":
		n.out.Log(false, "this node takes new tasks again")
	case changed:
		n.out.Log(true, "this node takes no new tasks for now: "+why)
	}
	return why
}
