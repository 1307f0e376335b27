package work

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/cluster"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

const (
	// minLoadInterval is the time between reports while the load keeps changing.
	minLoadInterval = time.Second
	// stressThreshold is the change of stress, in permille, times the seconds since the
	// last report that justifies a new one: 40% after one second, or 5% after eight. The
	// failure detector's acks carry the load as well.
	stressThreshold = 400
)

// loadState holds this machine's load.
type loadState struct {
	slots      int
	isClosed   bool      // see CloseSlots
	sample     core.Load // the driver's last measurement
	reported   core.Load
	reportedAt core.Instant
}

// due reports whether load must be reported: it has changed enough, or the last report is old.
func (s *loadState) due(now core.Instant, load core.Load) bool {
	last, age := s.reported, now.Sub(s.reportedAt)
	drift := max(load.Stress, last.Stress) - min(load.Stress, last.Stress)
	changed := load.Running != last.Running || load.Slots != last.Slots || load.Granted != last.Granted ||
		load.Slowdown != last.Slowdown || load.MemoryHasMoved(last) || float64(drift)*age.Seconds() >= stressThreshold
	return age >= cluster.LoadInterval || changed && age >= minLoadInterval
}

// Load returns this machine's load as it was last reported.
func (p *Part) Load() core.Load { return p.load.reported }

// Measured records the driver's sample of this machine's load, and reports it if that is due.
func (p *Part) Measured(load core.Load) {
	p.load.sample = load
	p.history.observe(p.view.ID(), load)
	p.reportLoadIfDue()
}

// AdvanceLoad reports the load, and adds a minute to the history, if they are due.
func (p *Part) AdvanceLoad() {
	p.reportLoadIfDue()
	p.advanceHistory()
}

// ReportLoad reports this machine's load at once.
func (p *Part) ReportLoad() { p.sendLoad(p.currentLoad()) }

// CloseSlots reports that this machine has no slots, until the node stops.
func (p *Part) CloseSlots() {
	p.load.isClosed = true
	p.ReportLoad()
}

func (p *Part) reportLoadIfDue() {
	if load := p.currentLoad(); p.load.due(p.view.Now(), load) {
		p.sendLoad(load)
	}
}

// currentLoad returns the last sample, completed with the runner's state. It has no slots
// if this node cannot start tasks.
func (p *Part) currentLoad() core.Load {
	load := p.load.sample
	load.Slots, load.Running = uint16(p.load.slots), uint16(p.runner.Running())
	load.Granted = p.runner.LastGrant()
	isEnding := p.load.isClosed || p.host.Leaving() || p.host.Stopping()
	if isEnding || p.host.Obstacle() != "" {
		load.Slots = 0
	}
	return load
}

func (p *Part) sendLoad(load core.Load) {
	p.load.reported, p.load.reportedAt = load, p.view.Now()
	p.host.ReportLoad(load)
}

// HandleLoad passes the load of a member, which may be this node, to the history and the
// dispatcher.
func (p *Part) HandleLoad(id core.NodeID, load core.Load) {
	p.history.observe(id, load)
	p.StepDispatcher(dispatch.Heard{Node: id, Load: load, Known: true})
}

// restarted reports whether a member has started again, and the ledger does not say so yet.
func (p *Part) restarted(id core.NodeID) bool {
	row, _ := p.view.Table().Get(id)
	m, known := p.view.Ledger().Directory().Member(id)
	return known && row.Instance > core.Instance(m.Row.Instance)
}

// MembersChanged passes the last loads of these members to the dispatcher. A member may
// have reported its load before the ledger listed it.
func (p *Part) MembersChanged(members []*wire.Agreed) {
	for _, m := range members {
		id := core.NodeID(m.Row.Id)
		row, listed := p.view.Table().Get(id)
		accused := listed && row.Status != core.Alive // an old load must not pass for a sign of life
		if peer := p.view.Peer(id); peer.HasLoad && m.State == directory.Up && !accused {
			p.StepDispatcher(dispatch.Heard{Node: id, Load: peer.Load, Known: true})
		}
		if id == p.view.ID() && m.State == directory.Up {
			p.StepRunner(runner.NewLeader{}) // the leader waits to hear which attempts have outlasted an outage
		}
	}
}
