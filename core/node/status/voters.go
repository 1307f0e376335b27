package status

import (
	"cmp"
	"slices"

	"fmt"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// askVoters answers who votes, and why. What only the leader knows it is asked
// for; without one it stays unknown.
func (n *Part) askVoters(id uint64) {
	n.survey(id, n.engines(), func(answers map[core.NodeID]*wire.Position) any { return n.votersView(answers) })
}

// engines are the members that vote or learn, and live.
func (n *Part) engines() (ids []core.NodeID) {
	for _, m := range n.view.Ledger().Members() {
		id := core.NodeID(m.Row.Id)
		if row, ok := n.view.Table().Get(id); n.view.Role(id) != "member" && (id == n.view.ID() || ok && row.Living()) {
			ids = append(ids, id)
		}
	}
	return ids
}

// votersView lists the members of the directory, voters first.
func (n *Part) votersView(answers map[core.NodeID]*wire.Position) VotersView {
	v := VotersView{Target: n.view.Ledger().Voters(), Clocks: n.WrongClocks(), Changing: n.view.Log().Joint(), Faults: n.faultsView()}
	standings := map[core.RaftID]*wire.Standing{}
	if leader := n.view.Leader(); leader.ID != 0 {
		v.Leader, v.Known = leader.ID, answers[leader.ID] != nil
		v.Settled = answers[leader.ID].GetSettled()
		for _, s := range answers[leader.ID].GetStandings() {
			standings[core.RaftID(s.Raft)] = s
		}
	}
	seen := map[core.RaftID]bool{}
	for _, m := range n.view.Ledger().Members() {
		if raft := core.RaftID(m.Row.Raft); m.State != ledger.Left || cluster.IsVoter(n.view.Log().Role(raft)) {
			seen[raft] = true
			v.Members = append(v.Members, n.voterView(m, standings[raft], answers[core.NodeID(m.Row.Id)]))
		}
	}
	for _, raft := range n.view.Log().Voters() {
		if !seen[raft] { // its row is not in the log yet, or not any more
			id, _ := n.view.NodeOf(raft)
			v.Members = append(v.Members, n.voterView(&wire.Agreed{Row: &wire.Row{Id: uint64(id), Raft: uint64(raft), Name: n.view.Name(id)}}, standings[raft], answers[id]))
		}
	}
	for i := range v.Members {
		if cluster.IsVoter(v.Members[i].Role) {
			v.Voting++
		}
	}
	slices.SortFunc(v.Members, func(a, b VoterView) int {
		return cmp.Or(cmp.Compare(rank(a.Role), rank(b.Role)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return v
}

// rank orders roles: who leads, votes, learns, and everybody else.
func rank(role string) int {
	roles := []string{"leader", "voter", "learner"}
	if at := slices.Index(roles, role); at >= 0 {
		return at
	}
	return len(roles)
}

func (n *Part) voterView(m *wire.Agreed, s *wire.Standing, p *wire.Position) VoterView {
	id := core.NodeID(m.Row.Id)
	v := VoterView{
		ID: id, Name: m.Row.Name, Role: n.view.Role(id), State: m.State, Vote: ledger.Vote(m.Vote).String(),
		Match: s.GetMatch(), Applied: n.appliedBy(id), Zone: m.Row.Tags["zone"], Since: m.SinceNanos, Why: s.GetWhy(),
	}
	if row, ok := n.view.Table().Get(id); ok {
		v.Status = row.Status
	}
	v.Applied = max(v.Applied, p.GetApplied())
	switch {
	case v.Why != "":
	case cluster.IsVoter(v.Role):
		v.Why = "votes"
	case v.Role == "member" && len(n.view.Log().Voters()) >= n.view.Ledger().Voters():
		v.Why = "stands by: all places are taken"
	case v.Role == "member":
		v.Why = "stands by: an even number would survive no more"
	}
	return v
}

// appliedBy is how far a member has applied the log, as its heartbeats say.
func (n *Part) appliedBy(id core.NodeID) uint64 {
	if id == n.view.ID() {
		return n.view.Ledger().Applied()
	}
	return n.view.Peer(id).Applied
}

// GetVoters is answered by a VotersView.
type GetVoters struct{ request }

// VotersView says who votes. Known says that the leader was asked: without
// it Settled, Match and Why are unknown.
type VotersView struct {
	Target, Voting int
	Leader         core.NodeID
	Known          bool
	Changing       bool // a change is under way
	Settled        bool // the leader means to change nothing
	Members        []VoterView
	Clocks         []ClockView // those that are wrong, of the voters and this node
	Faults         FaultsView
}

// VoterView is one member's part in the log.
type VoterView struct {
	ID             core.NodeID
	Name           string
	Role           string      // leader, voter, learner, member
	State          string      // as agreed: up, down, left
	Status         core.Status // as this node believes; 0: unknown
	Vote           string      // auto, promoted, demoted
	Match, Applied uint64      // 0: unknown
	Zone           string
	Since          int64 // Unix nanoseconds of the last change of State
	Why            string
}

// ClockView says how far a member's clock is ahead of the majority's, or of this node's if
// no clock has a majority. It is negative if the clock is behind.
type ClockView struct {
	Name  string
	Ahead time.Duration
}

// String describes the clock for people, like "b is 2h ahead".
func (v ClockView) String() string {
	way := "ahead"
	if v.Ahead < 0 {
		way = "behind"
	}
	return fmt.Sprintf("%s is %s %s", v.Name, core.FormatDuration(v.Ahead.Abs().Round(time.Second)), way)
}

// WrongClocks returns the clocks that the last judgement found wrong, by name.
func (n *Part) WrongClocks() (list []ClockView) {
	for _, s := range n.view.Clock().Skews {
		list = append(list, ClockView{Name: n.view.Name(s.Node), Ahead: s.Ahead})
	}
	slices.SortFunc(list, func(a, b ClockView) int { return strings.Compare(a.Name, b.Name) })
	return list
}
