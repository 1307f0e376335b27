package node

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/links/health"
	"hb/core/links/route"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// This file feeds core/links/health with what the node observes, and acts on its verdicts.

const (
	// observeEvery is how often members and links are observed.
	observeEvery = time.Second
	// reportOverdue is when the leader misses a member's load reports: two in a
	// row are lost by then.
	reportOverdue = 2*cluster.LoadInterval + cluster.LoadInterval/2
	// greetPatience is for how many periods a new member may not answer the leader's
	// datagrams before a path to it is sought.
	greetPatience = 3
	// soughtAtOnce is to how many of them paths are sought at a time, and soughtFor
	// when the next ones have their turn.
	soughtAtOnce = 8
	soughtFor    = 10 * time.Second
	// longestRTT bounds the round trip that timeouts follow.
	longestRTT = time.Second
)

// Unfit says why this machine cannot begin tasks for now, as seen from outside the node;
// an empty Why that it can.
type Unfit struct{ Why string }

func (Unfit) event() {}

// condition caches what is derived from the state of members and links.
type condition struct {
	health.Local
	look      bool // troubled is out of date
	troubled  bool
	observed  core.Instant  // when observe last ran; 0: it is due
	watched   []core.NodeID // as the route machine was last told
	roundTrip time.Duration // to the leader or to a quorum, whichever is longer
	reporting bool          // a health report is on its way to the log
}

// health returns one word about this node's place in the cluster.
func (n *Node) health() string {
	switch {
	case n.membership.Isolated():
		return "isolated"
	case n.leader().ID == 0:
		return "no-quorum"
	case n.obstacle() != "" || n.troubled() || n.ledger.QueueFull():
		return "degraded"
	}
	return "healthy"
}

// troubled reports whether a member is down, suspected, unfit or impaired, or a link is broken.
func (n *Node) troubled() bool {
	if c := &n.condition; c.look {
		report := n.healthReport()
		c.look, c.troubled = false, len(report.Links)+len(report.Members) > 0 || n.someInTrouble()
	}
	return n.condition.troubled
}

func (n *Node) someInTrouble() bool {
	for _, m := range n.ledger.Members() {
		if p := n.peers[core.NodeID(m.Row.Id)]; m.State == ledger.Down || m.State == ledger.Up && p.NoSlots() {
			return true
		}
	}
	trouble := false
	n.membership.Table().Each(func(row member.Row) bool {
		trouble = row.Status == core.Suspect || row.Status == core.Dead || n.membership.Unreachable(row.ID)
		return !trouble
	})
	return trouble
}

// tellHealth emits an event when the node's health has changed for long enough.
func (n *Node) tellHealth() {
	if !n.self.Joined {
		return
	}
	if n.condition.observed == 0 || n.now.Sub(n.condition.observed) >= observeEvery {
		n.observe()
	}
	if word := n.health(); n.condition.SetState(n.now, word) {
		n.emitState(Record{Wall: n.view.Wall(), Kind: "health", Subject: n.self.Name, Detail: word})
	}
}

// nextHealth returns when tellHealth has something to do. A member that does not
// lead observes only when something else wakes it.
func (n *Node) nextHealth() core.Instant {
	switch {
	case !n.self.Joined:
		return core.Never
	case n.condition.observed == 0:
		return n.now
	case n.leading:
		return core.Earlier(n.condition.Next(), n.condition.observed.Add(2*observeEvery))
	}
	return n.condition.Next()
}

// observe brings the round trip, the watched links and the verdicts up to date.
func (n *Node) observe() {
	c := &n.condition
	c.observed = n.now
	quorum := min(n.quorumRTT(), longestRTT)
	c.roundTrip = min(max(quorum, n.routes.RTT(n.leader().ID)), longestRTT)
	if n.view.Votes() && n.replog.WantsRoundTrip(quorum) {
		n.replogStep(replog.RoundTrip{Quorum: quorum})
	}
	if n.leading {
		n.linksCame(n.self.ID, n.ownLinks())
		n.monitors.Do(n.now, health.Look{Members: n.observations(), Commit: n.replog.Commit(), Period: n.self.Period})
		n.reportHealth()
	}
	if watched := n.linksToWatch(); !slices.Equal(watched, c.watched) {
		c.watched = watched
		n.routings.Do(n.now, route.Watch{Peers: watched})
	}
	c.look = c.look || c.troubled || n.monitor.Report() != nil || n.ledger.Health() != nil
}

// linksToWatch returns the members whose links this node probes while they are
// idle. The leader and its voters watch each other; of two followers, the lower ID
// watches. The leader also watches members that gossip cannot settle.
func (n *Node) linksToWatch() (ids []core.NodeID) {
	leader := n.leader().ID
	for _, id := range n.view.Voters() {
		if id != n.self.ID && n.view.Votes() && (n.leading || id != leader && id > n.self.ID) {
			ids = append(ids, id)
		}
	}
	if n.leading {
		for _, m := range n.ledger.Members() {
			id := core.NodeID(m.Row.Id)
			if m.State == ledger.Down && (m.Reason == ledger.Unreachable || m.Reason == reasonUnsteady) || n.membership.Unreachable(id) {
				ids = append(ids, id)
			}
		}
		ids = append(ids, n.silentNewcomers()...)
	} else if leader != 0 && leader != n.self.ID && (len(n.ownLinks()) > 0 || n.view.Votes()) {
		ids = append(ids, leader)
	}
	return ids
}

// silentNewcomers returns the new members that have not answered this leader's
// datagrams in time. Of more than soughtAtOnce, it returns some in turn: a leader
// that hears from so few is more likely overloaded than cut off.
func (n *Node) silentNewcomers() (ids []core.NodeID) {
	for _, id := range slices.Sorted(maps.Keys(n.unmet)) {
		if greeted := n.unmet[id].first; greeted != 0 && n.now.Sub(greeted) >= greetPatience*n.self.Period {
			ids = append(ids, id)
		}
	}
	if len(ids) <= soughtAtOnce {
		return ids
	}
	// Each turn begins at another point on the ring of IDs, a golden section further.
	turn := uint64(time.Duration(n.now) / soughtFor)
	first, _ := slices.BinarySearch(ids, core.NodeID(turn*0x9e3779b97f4a7c15))
	return slices.Concat(ids[first:], ids[:first])[:soughtAtOnce]
}

// observations returns what this leader knows of each member that is up.
func (n *Node) observations() (all []health.Observation) {
	match := n.replog.Matches()
	for _, m := range n.ledger.Members() {
		id := core.NodeID(m.Row.Id)
		if m.State != ledger.Up {
			continue
		}
		p := n.peers[id]
		o := health.Observation{
			Node: id, Instance: core.Instance(m.Row.Instance), NoSlots: p.NoSlots(), Index: p.Applied, At: p.Heard,
		}
		if row, ok := n.membership.Table().Get(id); ok && (row.Status == core.Alive || row.Living() && n.membership.Unreachable(id)) {
			o.NoPath = n.routes.Unreachable(n.now, id) // for any other the failure detector decides
		}
		if index, votes := match[core.RaftID(m.Row.Raft)]; votes {
			o.Index, o.At = index, n.now
		} else if id != n.self.ID && n.now.Sub(max(p.Datagram, n.agreement.begun)) >= reportOverdue && n.view.Wall()-m.SinceNanos >= int64(reportOverdue) {
			n.routes.ExpectDatagram(n.now, id)
		}
		all = append(all, o)
	}
	return all
}

// carryHealth carries out one effect of the monitor.
func (n *Node) carryHealth(f health.Effect) {
	switch f := f.(type) {
	case health.Judged:
		why := f.Verdict.String()
		if f.Verdict == health.NoSlots {
			why = "" // the dispatcher counts slots itself, and sooner
		}
		n.work.StepDispatcher(dispatch.Impaired{Node: f.Node, Why: why})
		n.peersChanged = n.now
	case health.Down:
		if n.agreement.flying > 0 {
			return
		}
		down := &wire.MemberDown{Reason: ledger.Unreachable}
		if n.ledger.Features() < core.FeaturesHealth {
			down.Reason = reasonUnsteady
		}
		for _, o := range f.Members {
			down.Ids, down.Instances = append(down.Ids, uint64(o.Node)), append(down.Instances, uint32(o.Instance))
		}
		n.proposeAgreed(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: down}})
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// reportHealth proposes the monitor's report if the log has another.
func (n *Node) reportHealth() {
	report := n.monitor.Report()
	if n.condition.reporting || n.ledger.Features() < core.FeaturesHealth || proto.Equal(report, n.ledger.Health()) {
		return
	}
	if report == nil {
		report = &wire.Health{}
	}
	n.condition.reporting = true
	n.commit.Propose(&wire.Command{Body: &wire.Command_SetHealth{SetHealth: report}}, func(commit.Result) { n.condition.reporting = false })
}

// linksChanged has the leader told of this node's broken links.
func (n *Node) linksChanged() {
	n.condition.look, n.condition.observed = true, 0
	n.agreement.look = n.now
	if leader := n.leader().ID; leader != 0 && leader != n.self.ID && n.probes(leader) && (len(n.ownLinks()) > 0 || n.ledger.Health() != nil) {
		n.routings.Do(n.now, route.Recheck{Peer: leader})
	}
}

// linksCame gives the monitor a member's broken links.
func (n *Node) linksCame(from core.NodeID, links []*wire.BrokenLink) {
	n.monitors.Do(n.now, health.Links{Node: from, Links: links})
}

// ownLinks returns this node's broken links to members that live.
func (n *Node) ownLinks() (links []*wire.BrokenLink) {
	for _, l := range n.routes.Broken() {
		link := &wire.BrokenLink{A: uint64(min(n.self.ID, l.Peer)), B: uint64(max(n.self.ID, l.Peer)), Via: uint64(l.Via), UdpOnly: l.UDPOnly}
		if n.linkMatters(link) {
			links = append(links, link)
		}
	}
	return links
}

// linkMatters reports whether a link is broken between two members that live, as
// opposed to leading to a dead one.
func (n *Node) linkMatters(l *wire.BrokenLink) bool {
	for _, id := range [...]core.NodeID{core.NodeID(l.A), core.NodeID(l.B)} {
		row, known := n.membership.Table().Get(id)
		m, agreed := n.ledger.Member(id)
		if !known || !agreed || m.State == ledger.Left || m.State == ledger.Down && cluster.Graceful(m.Reason) {
			return false
		}
		if row.Status != core.Alive && l.Via == 0 && !l.UdpOnly {
			return false
		}
	}
	return true
}

// healthReport returns the leader's report together with this node's own broken links.
func (n *Node) healthReport() *wire.Health {
	report := n.ledger.Health()
	if n.leading {
		report = n.monitor.Report()
	}
	return &wire.Health{Links: health.Merge(append(n.ownLinks(), report.GetLinks()...)), Members: report.GetMembers()}
}

// FaultsView lists what is broken although the members concerned live.
type FaultsView struct {
	Links    []LinkView
	Impaired []*wire.Impaired
	// QueueFull says whose tasks fill the queue; empty while it has room.
	QueueFull string
	// Unfit says why this node cannot start tasks; empty while it can.
	Unfit string
}

// LinkView is a broken link and a sentence that describes it.
type LinkView struct {
	*wire.BrokenLink
	Text string
}

func (n *Node) faultsView() FaultsView {
	report := n.healthReport()
	v := FaultsView{Impaired: report.Members, Unfit: n.obstacle()}
	if n.ledger.QueueFull() {
		v.QueueFull = fmt.Sprintf("the queue is full with %d open tasks", n.ledger.Open())
		if user, open := n.ledger.Busiest(); user != "" {
			v.QueueFull += fmt.Sprintf(", %d of them submitted by %s", open, user)
		}
	}
	for _, l := range report.Links {
		v.Links = append(v.Links, LinkView{l, n.ledger.LinkText(l)})
	}
	return v
}

// quorumWithout reports whether this leader's voters have a quorum when only
// those members take part that can work and for which away returns false.
func (n *Node) quorumWithout(away func(core.NodeID) bool) bool {
	present := func(id core.NodeID) bool {
		m, known := n.ledger.Member(id)
		return known && m.State == ledger.Up && n.monitor.Verdict(id).Votes() && !away(id)
	}
	return health.Quorum(n.view.Voters(), present, n.healthReport().Links)
}

// obstacle returns why this node cannot start tasks now, or "".
func (n *Node) obstacle() string {
	if n.disk.stalled(n.now) {
		return "the disk of its data directory takes no writes" // it hangs, or is full
	}
	return n.condition.Obstacle
}

// unfit returns the obstacle, and logs a change.
func (n *Node) unfit() string {
	why := n.obstacle()
	switch changed := n.condition.ObstacleChanged(why); {
	case changed && why == "":
		n.log(false, "this node takes new tasks again")
	case changed:
		n.log(true, "this node takes no new tasks for now: "+why)
	}
	return why
}
