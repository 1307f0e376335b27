package status

import (
	"maps"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
	"hb/core/membership/member"
	"hb/core/wire"
)

// GetFigures asks for the node's metrics. The answer is a FiguresView.
type GetFigures struct{ request }

// A FiguresView holds the metrics of this node, and of the cluster as this node sees it.
// Counters begin at the node's start.
type FiguresView struct {
	Status View
	// Believed counts the members by their status in gossip, and Agreed by their state
	// in the ledger.
	Believed, Agreed map[string]int
	Isolated         bool
	Drained          bool
	// Proposals, Reads and Requests count those that are open.
	Proposals, Reads, Requests int
	Leaders, Led               uint64            // changes of leader, and those to this node
	Refused                    map[string]uint64 // dropped datagrams and frames, by reason
	Stalled                    bool              // the disk does not finish an append
	CertifiedUntil             int64             // Unix time in nanoseconds; 0: no certificate
	Keys                       int               // generations of the datagram key
	Locks, Schedules           int               // locks that are held, and all schedules
	LockRecords                []*wire.Lock
	ScheduleRecords            []*wire.Schedule
}

// States returns the possible keys of FiguresView.Agreed.
func States() []string { return []string{directory.Up, directory.Down, directory.Left} }

func (p *Part) figuresView() FiguresView {
	v := FiguresView{
		Status: p.statusView(), Believed: map[string]int{}, Agreed: map[string]int{},
		Isolated: p.view.Members().Isolated(), Requests: p.clients.Len(),
		Leaders: p.counters.leaders, Led: p.counters.led, Refused: maps.Clone(p.counters.refused), Stalled: p.host.DiskStalled(),
		Keys: len(p.view.Ledger().Authority().DatagramKeys()), LockRecords: p.view.Ledger().Locks().All(), ScheduleRecords: p.view.Ledger().Schedules(),
	}
	v.Proposals, v.Reads = p.commit.Pending()
	v.CertifiedUntil = v.Status.CertifiedUntil
	v.Schedules = len(v.ScheduleRecords)
	for _, l := range v.LockRecords {
		if locktable.Holder(l) != nil {
			v.Locks++
		}
	}
	p.view.Table().Each(func(r member.Row) bool {
		if _, forgotten := p.view.Ledger().Directory().Forgotten(r.ID); !forgotten {
			v.Believed[p.view.Status(r.ID).String()]++
		}
		return true
	})
	for _, m := range p.view.Ledger().Directory().Members() {
		if _, forgotten := p.view.Ledger().Directory().Forgotten(core.NodeID(m.Row.Id)); !forgotten {
			v.Agreed[m.State]++
		}
	}
	if m, known := p.view.Ledger().Directory().Member(p.view.ID()); known {
		v.Drained = m.Drained
	}
	return v
}

// counters holds what this node has counted since it started.
type counters struct {
	ended   map[string]uint64 // ended tasks, by final status
	refused map[string]uint64 // dropped datagrams and frames, by reason; see node.Refusals
	leaders uint64            // changes of leader
	led     uint64            // terms in which this node led
}

// Applied counts the tasks that a command has ended.
func (p *Part) Applied(o *ledger.Outcome) {
	p.refusals.add(o)
	if o.Task != nil && !slices.Contains(o.Also, o.Task) {
		p.countEnded(o.Task, o.Fence)
	}
	for _, t := range o.Also {
		p.countEnded(t, o.Fence)
	}
}

// countEnded counts t if the command at log position at ended it. It ignores tasks that ended
// before this node started, whose entries are replayed after a restart.
func (p *Part) countEnded(t *wire.Task, at core.Fence) {
	if t.Final == uint64(at) && t.EndedNanos >= p.view.WallAt(p.view.Self().Started) {
		p.counters.ended[t.Status]++
	}
}

// Led counts a term in which this node leads.
func (p *Part) Led() { p.counters.led++ }

// CountRefused counts a datagram or frame that was dropped.
func (p *Part) CountRefused(reason string) { p.counters.refused[reason]++ }
