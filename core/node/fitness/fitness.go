// Package fitness judges whether this node, and on the leader every member, can work.
package fitness

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/health"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// MeasureRoundTrip brings the round-trip times up to date that timeouts follow.
	MeasureRoundTrip()
	// WatchLinks chooses the links that this node probes while they are idle.
	WatchLinks()
	// BrokenLinks returns this node's broken links to living members.
	BrokenLinks() []*wire.BrokenLink
	// LinkMatters reports whether a broken link is between two living members.
	LinkMatters(*wire.BrokenLink) bool
	// ExpectDatagram notes that a datagram from a member is overdue.
	ExpectDatagram(core.NodeID)

	// Matches returns how far this leader knows the log of each voter to match its own.
	Matches() map[core.RaftID]uint64
	// LeadingSince returns when this node began to lead.
	LeadingSince() core.Instant

	// Judged reports why a member should get no tasks, or "" if it may again.
	Judged(id core.NodeID, why string)
	// ProposeDown has the log call members down, unless a change of members is under way.
	ProposeDown(*wire.MemberDown)
	// HealthChanged reports a new result of Health that has lasted.
	HealthChanged(health string)
}

// A Part drives a node's health monitor.
type Part struct {
	view   cluster.View
	out    cluster.Out
	commit *commit.Pipeline
	host   Host

	monitor   *health.Monitor
	monitors  part.Stepper[health.Event, health.Effect]
	observed  core.Instant // when observe last ran; 0: it is due
	reporting bool         // a health report is on its way to the log

	local      health.Local
	disk       diskWatch
	look       bool // anyTrouble is out of date
	anyTrouble bool
}

// New returns the part.
func New(env part.Env, host Host) *Part {
	n := &Part{view: env.View, out: env.Out, commit: env.Commit, host: host, monitor: health.New(host.LinkMatters)}
	n.monitors = part.NewStepper(n.monitor.Step, n.carryHealth)
	return n
}

func (n *Part) step(ev health.Event) { n.monitors.Do(n.view.Now(), ev) }

// Applied takes note of a new health report in the log.
func (n *Part) Applied(o *ledger.Outcome) { n.look = n.look || o.Command.GetSetHealth() != nil }

// Led has this node judge all members, beginning with the last report in the log.
func (n *Part) Led() {
	n.step(health.Led{Report: n.view.Ledger().Health()})
	n.observed = 0
}

// Deposed ends that.
func (n *Part) Deposed() {
	n.step(health.Deposed{})
	n.observed = 0
}

// MembersChanged has Health computed anew.
func (n *Part) MembersChanged() { n.look = true }

// LinksChanged has members and links observed at once. A new leader is such a change, too:
// other links are watched then.
func (n *Part) LinksChanged() { n.look, n.observed = true, 0 }

// ReportLinks takes the broken links of a member, on the leader.
func (n *Part) ReportLinks(from core.NodeID, links []*wire.BrokenLink) {
	n.step(health.Links{Node: from, Links: links})
}

// Started takes note of whether a member has started a task in time.
func (n *Part) Started(s health.Start) { n.step(s) }

// Verdict returns this leader's judgement of a member.
func (n *Part) Verdict(id core.NodeID) health.Verdict { return n.monitor.Verdict(id) }

// SetObstacle records why the driver cannot start tasks, or "" if it can.
func (n *Part) SetObstacle(why string) { n.local.Obstacle = why }

// Appending notes that an append to the log is on its way to the disk.
func (n *Part) Appending(seq uint64) { n.disk.append(n.view.Now(), seq) }

// Synced notes that all appends up to seq are on the disk.
func (n *Part) Synced(seq uint64) { n.disk.synced(n.view.Now(), seq) }

// DiskStalled reports whether the disk has not finished an append for too long.
func (n *Part) DiskStalled() bool { return n.disk.stalled(n.view.Now()) }
