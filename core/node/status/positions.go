package status

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
)

// GetPositions asks every living member for the position of its log. The answer is a
// PositionsView.
type GetPositions struct{ request }

// A PositionsView holds the log positions of all members that have not left, ordered by
// role and name. Commit is the highest commit index that any of them reported.
type PositionsView struct {
	Commit  uint64
	Members []PositionView
}

// A PositionView is the position of one member's log. If the member did not answer, OK is
// false, and only Match and Applied, from its last load report, may be known.
type PositionView struct {
	ID                                 core.NodeID
	Name, Role                         string
	Status                             core.Status
	OK, Self                           bool
	Term, Commit, Applied, First, Last uint64
	Snapshot                           uint64
	Match                              uint64 // the leader's match index for it; 0: unknown
}

func (p *Part) handleGetPositions(id uint64) {
	targets := []core.NodeID{p.view.ID()}
	for _, row := range p.view.Table().Rows() {
		if row.Living() && row.ID != p.view.ID() {
			targets = append(targets, row.ID)
		}
	}
	p.startSurvey(id, targets, func(answers positions) any { return p.positionsView(answers) })
}

// positionsView lists the members of the table and the ledger with their answers.
func (p *Part) positionsView(answers positions) PositionsView {
	var v PositionsView
	match := map[core.RaftID]uint64{}
	for _, pos := range answers { // only maxima are taken, so the order does not matter
		v.Commit = max(v.Commit, pos.Commit)
		for _, s := range pos.Standings {
			match[core.RaftID(s.Raft)] = max(match[core.RaftID(s.Raft)], s.Match)
		}
	}
	for _, m := range p.Members(p.view.Lookup("")).Members {
		if m.Agreed == directory.Left || m.Status == core.Left {
			continue
		}
		raft, _ := p.view.RaftOf(m.ID)
		pos := PositionView{ID: m.ID, Name: m.Name, Role: m.Role, Status: m.Status, Self: m.Self, Applied: m.Applied, Match: match[raft]}
		if a := answers[m.ID]; a != nil {
			pos.OK, pos.Term, pos.Commit, pos.Applied = true, a.Term, a.Commit, a.Applied
			pos.First, pos.Last, pos.Snapshot = a.First, a.Last, a.Snapshot
		}
		v.Members = append(v.Members, pos)
	}
	slices.SortFunc(v.Members, func(a, b PositionView) int {
		return cmp.Or(cmp.Compare(roleRank(a.Role), roleRank(b.Role)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return v
}
