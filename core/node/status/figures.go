package status

import (
	"maps"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/membership/member"
	"hb/core/wire"
)

// counted is what this node has counted since it started.
type counted struct {
	ended   map[string]uint64 // tasks, by their last status
	refused map[string]uint64 // input from outside that was dropped, by Refusals
	leaders uint64            // changes of the leader
	led     uint64            // times that it was this node
}

// FiguresView is what is worth a curve: of this node, and of the cluster as it
// sees it.
type FiguresView struct {
	Status View
	// Believed counts the members by status, Agreed by what the log says.
	Believed, Agreed map[string]int
	Isolated         bool
	Drained          bool
	// Proposals wait for the log, Reads for a quorum; Requests are all that
	// clients have asked for and have not been told the end of.
	Proposals, Reads, Requests int
	Leaders, Led               uint64
	Refused                    map[string]uint64
	Stalled                    bool  // the disk has an append and does not finish it
	CertifiedUntil             int64 // Unix time in nanoseconds; 0: no certificate
	Keys                       int   // generations of the datagrams' key
	Locks, Schedules           int
	LockRecords                []*wire.Lock
	ScheduleRecords            []*wire.Schedule
}

// figuresView gathers them.
func (n *Part) figuresView() FiguresView {
	v := FiguresView{
		Status: n.statusView(), Believed: map[string]int{}, Agreed: map[string]int{},
		Isolated: n.view.Members().Isolated(), Requests: n.clients.Len(),
		Leaders: n.counted.leaders, Led: n.counted.led, Refused: maps.Clone(n.counted.refused), Stalled: n.host.DiskStalled(),
		Keys: len(n.view.Ledger().DatagramKeys()), LockRecords: n.view.Ledger().Locks(), ScheduleRecords: n.view.Ledger().Schedules(),
	}
	v.Proposals, v.Reads = n.commit.Pending()
	v.CertifiedUntil = v.Status.CertifiedUntil
	v.Schedules = len(v.ScheduleRecords)
	for _, l := range v.LockRecords {
		if ledger.Holder(l) != nil {
			v.Locks++
		}
	}
	n.view.Table().Each(func(r member.Row) bool {
		if _, was := n.view.Ledger().Forgotten(r.ID); !was {
			v.Believed[n.view.Status(r.ID).String()]++
		}
		return true
	})
	for _, m := range n.view.Ledger().Members() {
		if _, was := n.view.Ledger().Forgotten(core.NodeID(m.Row.Id)); !was {
			v.Agreed[m.State]++
		}
	}
	if m, known := n.view.Ledger().Member(n.view.ID()); known {
		v.Drained = m.Drained
	}
	return v
}

// States are those of Agreed.
func States() []string { return []string{ledger.Up, ledger.Down, ledger.Left} }

// countEnded counts a task that has ended, and not one that the log tells again at a
// start.
func (n *Part) countEnded(t *wire.Task) {
	if t.Final != 0 && t.EndedNanos >= n.view.WallAt(n.view.Self().Started) {
		n.counted.ended[t.Status]++
	}
}

// GetFigures is answered by a FiguresView.
type GetFigures struct{ request }
