// Package presence decides which status users are shown for a member.
//
// The member table holds what nobody has contradicted. That includes rows from this node's disk,
// and rows that nobody could contradict because this node is cut off. Users are told that a member
// is alive only if there is evidence:
//
//   - This node has heard the member since its own start, or
//   - this node has caught up with the log, and the log has the member up.
//
// Without evidence, and while this node is cut off, the member is unreachable. The part pings the
// members of which it has no word, so that a start shows them alive within a round trip.
//
// The part has no requests. It changes no row of the table.
package presence

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/membership/member"
	"hb/core/membership/repair"
	"hb/core/node/cluster"
	"hb/core/node/part"
	"hb/core/wire"
)

const (
	// verdictPeriods is how many periods the cluster needs to put a silent member down.
	verdictPeriods = 7
	// bootPeriods is how many periods members that start together get to appear in the log.
	bootPeriods = 3
	// frameFresh is how long a frame shows that its sender lives. Links that matter are probed
	// every five seconds.
	frameFresh = 7 * time.Second
	// longElection is how long the log stays current without a leader.
	longElection = 5 * time.Second
)

// Host is what the part needs of its node.
type Host interface {
	// Ping sends a member a ping whose loss accuses nobody.
	Ping(member.Row)
	// Answered tells the node that HasAnswered has become true for a start of a member.
	Answered(core.NodeID)
	// Unmet reports whether a member is so new that only gossip lists it.
	Unmet(core.NodeID) bool
}

// A Part holds what this node has heard since its start.
type Part struct {
	view cluster.View
	host Host

	heard      map[core.NodeID]contact // the members of the table that were heard
	isolated   core.Instant            // since when the detector is isolated; 0: it is not
	caughtUp   core.Instant            // when the log first had this start up; 0: not yet
	upIndex    uint64                  // of that entry
	upWall     int64                   // its Unix time
	stored     uint64                  // the index that this node had applied when it first heard a member
	nextPing   core.Instant            // Never until a member is heard, and after the last ping
	lastPinged core.NodeID             // members are pinged in the order of their IDs
}

// A contact is what has come from one member.
type contact struct {
	ever     bool
	answered core.Instance // the latest that has shown that it hears this node
	acked    core.Instant  // when it last answered a ping
	datagram core.Instant  // the last one; 0: none
	pinged   core.Instant  // by confirmReturn
	frame    core.Instant  // the last one; 0: none
	instance core.Instance // the one that was heard last
}

// New returns a Part that has heard nobody.
func New(env part.Env, host Host) *Part {
	return &Part{view: env.View, host: host, heard: map[core.NodeID]contact{}, nextPing: core.Never}
}

// HeardDatagram records a datagram of a member.
func (p *Part) HeardDatagram(packet *wire.Packet) {
	c := p.heard[packet.From]
	c.instance = packet.Instance
	c.datagram = p.view.Now()
	if packet.Kind == wire.KindAck {
		c.answered = packet.Instance
		c.acked = p.view.Now()
	}
	p.record(packet.From, c)
}

// HeardFrame records a frame of a member, which may have come through a relay.
func (p *Part) HeardFrame(id core.NodeID, instance core.Instance) {
	c := p.heard[id]
	c.frame = p.view.Now()
	c.answered = instance
	c.instance = instance
	p.record(id, c)
}

// record stores a contact if it is with another member.
func (p *Part) record(id core.NodeID, c contact) {
	if !p.heard[id].ever {
		if _, known := p.view.Table().Get(id); !known || id == p.view.ID() {
			return
		}
	}
	if len(p.heard) == 0 { // the network works
		p.stored = p.view.Ledger().Applied()
	}
	if !p.heard[id].ever && p.lastPinged == 0 {
		p.nextPing = min(p.nextPing, p.view.Now().Add(p.firstPingDelay(id, c.instance)))
	}
	first := c.answered > p.heard[id].answered
	c.ever = true
	p.confirmReturn(id, &c)
	p.heard[id] = c
	if first {
		p.host.Answered(id)
	}
}

// confirmReturn pings a member if this node is a voter and has just recovered from an outage. Only an
// ack shows that the member is back: other packets may be old, or come from a machine that receives nothing.
func (p *Part) confirmReturn(id core.NodeID, c *contact) {
	now := p.view.Now()
	since := max(c.acked, now.Add(-repair.Allowance))
	if p.view.CountFrom(since) == since || now.Sub(c.pinged) < p.periods(1)/4 || !p.view.Votes() {
		return
	}
	c.pinged = now
	if row, known := p.view.Table().Get(id); known {
		p.host.Ping(row)
	}
}

// firstPingDelay returns how long the log gets to bring word of the members, given one that this
// node has just heard. If that has restarted too, as after a power cut, all would ping all.
func (p *Part) firstPingDelay(id core.NodeID, instance core.Instance) time.Duration {
	m, known := p.view.Ledger().Directory().Member(id)
	switch {
	case !p.view.Small():
		return p.periods(verdictPeriods)
	case known && (core.Instance(m.Row.Instance) < instance || m.Index > p.stored):
		return p.periods(bootPeriods)
	}
	return 0
}

// HasAnswered reports whether a start of a member has shown that messages pass in both directions.
func (p *Part) HasAnswered(row member.Row) bool { return p.heard[row.ID].answered >= row.Instance }

// LastAck returns when a member last answered a ping, or 0, and which of its starts was heard last.
func (p *Part) LastAck(id core.NodeID) (core.Instant, core.Instance) {
	return p.heard[id].acked, p.heard[id].instance
}

// LastDatagram returns when this node last read a datagram of a member, or 0.
func (p *Part) LastDatagram(id core.NodeID) core.Instant { return p.heard[id].datagram }

// Left forgets a member that has left.
func (p *Part) Left(id core.NodeID) { delete(p.heard, id) }

// Advance notes that this node has caught up or is cut off, and sends the pings that are due.
func (p *Part) Advance() {
	if p.caughtUp == 0 && p.view.IsUp() {
		own, _ := p.view.Ledger().Directory().Member(p.view.ID())
		p.caughtUp = p.view.Now()
		p.upIndex = own.Index
		p.upWall = own.SinceNanos
	}
	if !p.view.Members().Isolated() {
		p.isolated = 0
	} else if p.isolated == 0 {
		p.isolated = p.view.Now()
	}
	if p.view.Now() >= p.nextPing {
		p.pingUnheard()
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant { return p.nextPing }

// pingUnheard pings the next members of which there is no word.
func (p *Part) pingUnheard() {
	var unheard []member.Row
	p.view.Table().Each(func(row member.Row) bool {
		if row.ID != p.view.ID() && row.Living() && !p.hasWord(row.ID) {
			unheard = append(unheard, row)
		}
		return true
	})
	p.nextPing = core.Never
	if len(unheard) == 0 || p.isNewcomer() {
		return
	}
	p.nextPing = p.view.Now().Add(p.periods(1))
	first := max(0, slices.IndexFunc(unheard, func(row member.Row) bool { return row.ID > p.lastPinged }))
	count := min(len(unheard), cluster.SmallCluster)
	if !p.view.Small() && p.view.Overload.Slack() > 0 { // the pings would only delay the log
		count = 1
	}
	for i := range count {
		row := unheard[(first+i)%len(unheard)]
		p.lastPinged = row.ID
		p.host.Ping(row)
	}
}

// periods returns the length of n periods of the failure detector, with the slack for overload.
func (p *Part) periods(n time.Duration) time.Duration {
	return n * (p.view.Self().Period + p.view.Overload.Slack())
}

// isNewcomer reports whether this is the node's first start. Its rows then come from a running
// member, and not from a disk.
func (p *Part) isNewcomer() bool { return p.view.Self().Instance == 1 }

// Status returns the status of a member or worker, or 0 if it is unknown. If that differs from the
// member table, it also returns the reason.
func (p *Part) Status(id core.NodeID) (status core.Status, reason string) {
	row, known := p.view.Table().Get(id)
	switch {
	case !known:
		return p.loggedStatus(id)
	case id == p.view.ID() || row.Status == core.Left:
		return row.Status, ""
	case row.Status == core.Dead:
		if p.isLoneVerdict(row) {
			return core.Unreachable, noWord
		}
		if p.worksWithoutUDP(row) {
			return core.Unreachable, onlyTCP
		}
		return core.Dead, ""
	case p.view.Members().Isolated() && !p.reachedWithoutUDP(id):
		return p.withoutEvidence(id, "this node hears no member, so it cannot tell")
	case p.view.Members().Unreachable(id):
		return core.Unreachable, ""
	case p.isDisputed(row) && p.view.WorksWithoutUDP(id):
		return core.Unreachable, onlyTCP
	case p.hasWord(id) && !p.host.Unmet(id):
		return row.Status, ""
	case p.heard[id].ever || p.isArriving(row):
		return core.Suspect, "other members list it, but this node has not heard from it yet"
	}
	return p.withoutEvidence(id, noWord)
}

const (
	noWord  = "this node has not heard from it since its own start"
	onlyTCP = "it answers by TCP, but not by UDP"
)

// isDisputed reports whether a member is suspected, or has only just refuted that. One without UDP
// does so by TCP, again and again.
func (p *Part) isDisputed(row member.Row) bool {
	return row.Status == core.Suspect || row.Incarnation > 0 && p.view.Now().Sub(row.Since) < p.periods(verdictPeriods)
}

// withoutEvidence returns the status of a member that lives only according to the table.
func (p *Part) withoutEvidence(id core.NodeID, reason string) (core.Status, string) {
	m, _ := p.view.Ledger().Directory().Member(id)
	if p.isLogCurrent() && m.GetState() == directory.Down && hasEnded(m) {
		return core.Dead, "the majority has marked it as down"
	}
	return core.Unreachable, reason
}

// hasEnded reports whether a member is down because its node is not running.
func hasEnded(m *wire.Agreed) bool { return m.Reason == ledger.Crash || cluster.Graceful(m.Reason) }

// loggedStatus returns the status of a machine that only the log knows, as it does workers.
func (p *Part) loggedStatus(id core.NodeID) (core.Status, string) {
	m, known := p.view.Ledger().Directory().Member(id)
	switch {
	case !known:
		return 0, ""
	case m.State == directory.Left:
		return core.Left, ""
	case m.State == directory.Down || !directory.IsWorker(m):
		return core.Dead, ""
	case !p.isLogCurrent():
		return core.Unreachable, "only the leader knows whether a worker lives, and this node follows none"
	}
	return core.Alive, ""
}

// isArriving reports whether a row is a running member's report of a start that the log lacks.
func (p *Part) isArriving(row member.Row) bool {
	m, logged := p.view.Ledger().Directory().Member(row.ID)
	if p.caughtUp == 0 {
		return !logged || p.isNewcomer()
	}
	return !logged || row.Instance > core.Instance(m.Row.Instance)
}

// isLoneVerdict reports whether a member is dead only because this node has heard nobody at all
// since its start. The detector of a pair has no other member to ask.
func (p *Part) isLoneVerdict(row member.Row) bool {
	return len(p.heard) == 0 && p.caughtUp == 0 && row.Why != wire.ReasonRefused
}

// hasWord reports whether there is evidence that a member has lived since this node's start.
func (p *Part) hasWord(id core.NodeID) bool {
	if p.heard[id].ever {
		return true
	}
	m, _ := p.view.Ledger().Directory().Member(id)
	switch {
	case m.GetState() != directory.Up:
		return false
	case p.isNewcomer():
		return true
	case p.caughtUp == 0:
		return false
	case m.Index >= p.upIndex, p.cameUpTogether(m):
		return true
	case len(p.heard) == 0: // an only voter catches up with nothing but its own disk
		return false
	}
	// After an outage of all, the log has members up that are still off. A small cluster can afford
	// to ask each of them until the leader has had the time to find out.
	return !p.view.Small() || p.view.Now().Sub(p.caughtUp) >= p.periods(verdictPeriods)
}

// cameUpTogether reports whether the leader put a member up shortly before this node, and this
// node's disk did not have that entry.
func (p *Part) cameUpTogether(m *wire.Agreed) bool {
	return p.stored != 0 && m.Index > p.stored && time.Duration(p.upWall-m.SinceNanos).Abs() < p.periods(verdictPeriods)
}

// reachedWithoutUDP reports whether a node that gets no datagrams has evidence of a member: its
// frames, or the verdict of the leader. Frames also reach a node whose own packets are lost, so they
// count only while it leads, or gets the leader's frames too.
func (p *Part) reachedWithoutUDP(id core.NodeID) bool {
	if p.view.Leading() {
		return p.streams(id)
	}
	m, _ := p.view.Ledger().Directory().Member(id)
	return p.streams(p.view.Leader().ID) && (p.streams(id) || m.GetState() == directory.Up)
}

// streams reports whether a member's frames have kept coming after all datagrams had stopped.
func (p *Part) streams(id core.NodeID) bool {
	return p.isolated != 0 && p.streamsSince(id, p.isolated)
}

// streamsSince reports whether a member's frames have outlasted a silence that was noticed at an
// instant. To notice one takes at least two periods.
func (p *Part) streamsSince(id core.NodeID, noticed core.Instant) bool {
	at := p.heard[id].frame
	return at > max(0, noticed.Add(-p.view.Self().Period)) && p.view.Now().Sub(at) < frameFresh
}

// worksWithoutUDP reports whether a member that the detector calls dead still answers this node or
// the leader on a stream.
func (p *Part) worksWithoutUDP(row member.Row) bool {
	m, _ := p.view.Ledger().Directory().Member(row.ID)
	if m.GetState() != directory.Up || row.Why == wire.ReasonRefused {
		return false
	}
	return p.streamsSince(row.ID, row.Since) || p.isLogCurrent() && p.view.WorksWithoutUDP(row.ID)
}

// isLogCurrent reports whether this node has caught up with the log, and still follows it.
func (p *Part) isLogCurrent() bool {
	if p.caughtUp == 0 && !p.isNewcomer() || p.view.Leaderless() > longElection {
		return false
	}
	return !p.view.Members().Isolated() || p.view.Leading() || p.streams(p.view.Leader().ID)
}
