package fitness

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/links/health"
	"hb/core/membership/member"
	"hb/core/wire"
)

// Health returns "isolated" if this node hears no other member, "no-quorum" if it knows no
// leader, "degraded" if it or the cluster has a fault or the queue is full, and otherwise
// "healthy".
func (p *Part) Health() string {
	switch {
	case p.view.Members().Isolated():
		return "isolated"
	case p.view.Leader().ID == 0:
		return "no-quorum"
	case p.Obstacle() != "" || p.troubled() || p.view.Ledger().QueueFull():
		return "degraded"
	}
	return "healthy"
}

// troubled reports whether a member is down, suspected, unfit or impaired, or a link is
// broken. The result is cached, because Advance needs it after every event.
func (p *Part) troubled() bool {
	if p.troubleStale {
		report := p.Report()
		impaired := slices.ContainsFunc(report.Members, func(i *wire.Impaired) bool {
			m, _ := p.view.Ledger().Directory().Member(core.NodeID(i.Node))
			return !directory.IsWorker(m)
		})
		p.troubleStale, p.anyTrouble = false, len(report.Links) > 0 || impaired || p.anyMemberTroubled()
	}
	return p.anyTrouble
}

// anyMemberTroubled reports whether a member is down in the ledger, offers no slots, or is
// suspect, dead or unreachable according to gossip.
func (p *Part) anyMemberTroubled() bool {
	for _, m := range p.view.Ledger().Directory().Members() {
		if m.State == directory.Down || m.State == directory.Up && p.view.Peer(core.NodeID(m.Row.Id)).NoSlots() {
			return true
		}
	}
	trouble := false
	p.view.Table().Each(func(row member.Row) bool {
		trouble = row.Status == core.Suspect || row.Status == core.Dead || p.view.Members().Unreachable(row.ID)
		return !trouble
	})
	return trouble
}

// Report returns the leader's report merged with this node's own broken links. It is never nil.
func (p *Part) Report() *wire.Health {
	report := p.view.Ledger().Directory().Health()
	if p.view.Leading() {
		report = p.monitor.Report()
	}
	return &wire.Health{Links: health.Merge(append(p.host.BrokenLinks(), report.GetLinks()...)), Members: report.GetMembers()}
}

// SetObstacle records why the driver cannot start tasks, or "" if it can.
func (p *Part) SetObstacle(why string) { p.local.Obstacle = why }

// Obstacle returns why this node cannot start tasks now, or "".
func (p *Part) Obstacle() string {
	switch {
	case p.diskHung():
		return "the disk of its data directory takes no writes" // it hangs or is full
	case p.DiskStalled() && p.local.Obstacle == "":
		return "its disk is slow to finish a write"
	}
	return p.local.Obstacle
}
