package work

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// MembersChanged gives the dispatcher what members said of their load before the
// directory had them.
func (n *Part) MembersChanged(members []*wire.Agreed) {
	for _, m := range members {
		id := core.NodeID(m.Row.Id)
		if p := n.view.Peer(id); p.HasLoad && m.State == ledger.Up {
			n.StepDispatcher(dispatch.Heard{Node: id, Load: p.Load, Known: true})
		}
	}
}

// Measured takes the driver's sample and completes it with the runner's part.
func (n *Part) Measured(load core.Load) {
	n.sample = load
	n.history.heard(n.view.ID(), load)
	n.reportLoad(false)
}

const (
	// loadEvery is the period of load reports while tasks come and go; loadIdle
	// that of an idle member.
	loadEvery = time.Second
	loadIdle  = cluster.LoadInterval
	// loadStep is how far off the stress as reported must be for how long to be
	// worth a report, in permille times seconds: 40 % after a second, 5 % after
	// eight. Acks carry the load as well.
	loadStep = 400
)

// reportLoad tells the leader this machine's load when it is time to.
func (n *Part) reportLoad(now bool) {
	load := n.sample
	load.Slots, load.Running = uint16(n.slots), uint16(n.runner.Running())
	load.Granted = n.runner.LastGrant()
	if n.host.Obstacle() != "" || n.host.Leaving() || n.host.Stopping() {
		load.Slots = 0
	}
	since := n.view.Now().Sub(n.loadSent)
	changed := load.Running != n.load.Running || load.Slots != n.load.Slots || load.Granted != n.load.Granted || load.Slowdown != n.load.Slowdown ||
		float64(diff(load.Stress, n.load.Stress))*since.Seconds() >= loadStep
	if !now && since < loadIdle && !(changed && since >= loadEvery) {
		return
	}
	n.load, n.loadSent = load, n.view.Now()
	n.host.ReportLoad(load)
}

func diff(a, b uint16) uint16 { return max(a, b) - min(a, b) }
