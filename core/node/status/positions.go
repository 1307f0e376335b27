package status

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// askPositions asks every living member how far its log is.
func (n *Part) askPositions(id uint64) {
	whom := []core.NodeID{n.view.ID()}
	for _, row := range n.view.Table().Rows() {
		if row.Living() && row.ID != n.view.ID() {
			whom = append(whom, row.ID)
		}
	}
	n.survey(id, whom, func(answers map[core.NodeID]*wire.Position) any { return n.positionsView(answers) })
}

// positionsView lists the members of the weak view and of the directory.
func (n *Part) positionsView(answers map[core.NodeID]*wire.Position) PositionsView {
	var v PositionsView
	match := map[core.RaftID]uint64{}
	for _, p := range answers { // the highest of each: no matter in which order
		v.Commit = max(v.Commit, p.Commit)
		for _, s := range p.Standings {
			match[core.RaftID(s.Raft)] = max(match[core.RaftID(s.Raft)], s.Match)
		}
	}
	for _, m := range n.Members(n.view.Lookup("")).Members {
		if m.Agreed == ledger.Left || m.Status == core.Left {
			continue
		}
		raft, _ := n.view.RaftOf(m.ID)
		p := PositionView{ID: m.ID, Name: m.Name, Role: m.Role, Status: m.Status, Self: m.Self, Applied: m.Applied, Match: match[raft]}
		if a := answers[m.ID]; a != nil {
			p.OK, p.Term, p.Commit, p.Applied = true, a.Term, a.Commit, a.Applied
			p.First, p.Last, p.Snapshot = a.First, a.Last, a.Snapshot
		}
		v.Members = append(v.Members, p)
	}
	slices.SortFunc(v.Members, func(a, b PositionView) int {
		return cmp.Or(cmp.Compare(rank(a.Role), rank(b.Role)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return v
}

// GetPositions is answered by a PositionsView: each living member is asked.
type GetPositions struct{ request }

// PositionsView is how far everybody's log is. Commit is the highest that
// anybody knows of.
type PositionsView struct {
	Commit  uint64
	Members []PositionView
}

// PositionView is one member's log; without an answer (OK false) only
// Applied may be known, from its heartbeats.
type PositionView struct {
	ID                                 core.NodeID
	Name, Role                         string
	Status                             core.Status
	OK, Self                           bool
	Term, Commit, Applied, First, Last uint64
	Snapshot                           uint64
	Match                              uint64 // as the leader knows; 0: unknown
}
