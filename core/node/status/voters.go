package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/placement"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// GetVoters asks which members vote, and why. The answer is a VotersView.
type GetVoters struct{ request }

// A VotersView lists the members by role and name. Known reports whether the leader has
// answered; only it knows Settled, and the Match and the detailed Why of each member.
type VotersView struct {
	Target, Voting int
	Leader         core.NodeID
	Known          bool
	Changing       bool // the voters are in a joint configuration
	Settled        bool // the leader plans no change
	Members        []VoterView
	Clocks         []ClockView // the wrong ones among those of the voters and this node
	Faults         FaultsView
}

// A VoterView describes one member's role in Raft.
type VoterView struct {
	ID             core.NodeID
	Name           string
	Role           string      // leader, voter, learner, member
	State          string      // in the ledger: up, down or left
	Status         core.Status // in gossip; 0: unknown
	Vote           string      // auto, promoted, demoted
	Match, Applied uint64      // 0: unknown
	Zone           string
	Since          int64 // Unix nanoseconds of the last change of State
	Why            string
}

func (p *Part) handleGetVoters(id uint64) {
	p.startSurvey(id, p.livingReplicas(), func(answers positions) any { return p.votersView(answers) })
}

// livingReplicas returns the voters and learners that are believed to live.
func (p *Part) livingReplicas() (ids []core.NodeID) {
	for _, m := range p.view.Ledger().Directory().Members() {
		id := core.NodeID(m.Row.Id)
		if row, ok := p.view.Table().Get(id); p.view.Role(id) != "member" && (id == p.view.ID() || ok && row.Living()) {
			ids = append(ids, id)
		}
	}
	return ids
}

// votersView lists the voters, and the other members of the ledger that have not left.
func (p *Part) votersView(answers positions) VotersView {
	v := VotersView{Target: p.view.Ledger().Directory().Voters(), Clocks: p.WrongClocks(), Changing: p.view.Log().Joint(), Faults: p.faultsView()}
	standings := map[core.RaftID]*wire.Standing{}
	if leader := p.view.Leader(); leader.ID != 0 {
		v.Leader, v.Known = leader.ID, answers[leader.ID] != nil
		v.Settled = answers[leader.ID].GetSettled()
		for _, s := range answers[leader.ID].GetStandings() {
			standings[core.RaftID(s.Raft)] = s
		}
	}
	seen := map[core.RaftID]bool{}
	for _, m := range p.view.Ledger().Directory().Members() {
		if raft := core.RaftID(m.Row.Raft); m.State != directory.Left || cluster.IsVoter(p.view.Log().Role(raft)) {
			seen[raft] = true
			v.Members = append(v.Members, p.voterView(m, standings[raft], answers[core.NodeID(m.Row.Id)]))
		}
	}
	for _, raft := range p.view.Log().Voters() {
		if seen[raft] {
			continue
		}
		// The ledger has no row for it yet, or its node has taken another Raft ID.
		id, _ := p.view.NodeOf(raft)
		seat := p.voterView(&wire.Agreed{Row: &wire.Row{Id: uint64(id), Raft: uint64(raft), Name: p.view.Name(id)}}, standings[raft], answers[id])
		if i := slices.IndexFunc(v.Members, func(m VoterView) bool { return m.ID == id }); i < 0 || id == 0 {
			v.Members = append(v.Members, seat)
		} else if m := &v.Members[i]; !cluster.IsVoter(m.Role) {
			m.Why = "has lost its log: its vote is missing until a member has copied the log"
		}
	}
	for i := range v.Members {
		if cluster.IsVoter(v.Members[i].Role) {
			v.Voting++
		}
	}
	slices.SortFunc(v.Members, func(a, b VoterView) int {
		return cmp.Or(cmp.Compare(roleRank(a.Role), roleRank(b.Role)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return v
}

// voterView describes a member, given the leader's standing for it and its own position.
// Either may be nil.
func (p *Part) voterView(m *wire.Agreed, s *wire.Standing, pos *wire.Position) VoterView {
	id := core.NodeID(m.Row.Id)
	v := VoterView{
		ID: id, Name: m.Row.Name, Role: p.view.Role(id), State: m.State, Vote: directory.Vote(m.Vote).String(),
		Match: s.GetMatch(), Applied: p.appliedBy(id), Zone: m.Row.Tags["zone"], Since: m.SinceNanos, Why: s.GetWhy(),
	}
	if row, ok := p.view.Table().Get(id); ok {
		v.Status = row.Status
	}
	v.Applied = max(v.Applied, pos.GetApplied())
	switch transient := p.view.Transient(m); {
	case v.Why != "":
	case transient != "" && cluster.IsVoter(v.Role):
		v.Why = "votes, although " + transient
	case transient != "" && v.Role == "member":
		v.Why = "chosen last: " + transient
	case cluster.IsVoter(v.Role):
		v.Why = "votes"
	case v.Role == "member" && len(p.view.Log().Voters()) >= p.view.Ledger().Directory().Voters():
		v.Why = "stands by: all places are taken"
	case v.Role == "member":
		v.Why = "stands by: an even number would survive no more"
	}
	return v
}

// zoneMajority returns the zone that holds a majority of the votes although members in other
// zones could vote, and its number of voters. The zone is empty if there is none.
func (p *Part) zoneMajority() (zone string, votes int) {
	var members []placement.Member
	voters, known := p.view.Log().Voters(), 0
	for _, m := range p.view.Ledger().Directory().Members() {
		if slices.Contains(voters, core.RaftID(m.Row.Raft)) {
			known++
		}
		members = append(members, placement.Member{Raft: core.RaftID(m.Row.Raft), Zone: m.Row.Tags["zone"], Up: m.State == directory.Up})
	}
	if known != len(voters) || p.view.Log().Joint() {
		return "", 0
	}
	return placement.Majority(members, voters)
}

// appliedBy returns the last index that a member is known to have applied.
func (p *Part) appliedBy(id core.NodeID) uint64 {
	if id == p.view.ID() {
		return p.view.Ledger().Applied()
	}
	return p.view.Peer(id).Applied
}

// roleRank orders the roles: leader, voter, learner, member.
func roleRank(role string) int {
	roles := []string{"leader", "voter", "learner"}
	if at := slices.Index(roles, role); at >= 0 {
		return at
	}
	return len(roles)
}

// A ClockView says how far a member's clock is ahead of the majority's, or of this node's if
// no clock has a majority. Ahead is negative if the clock is behind.
type ClockView struct {
	Name  string
	Ahead time.Duration
}

// String describes the clock for people, like "b is 2h ahead".
func (v ClockView) String() string {
	direction := "ahead"
	if v.Ahead < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("%s is %s %s", v.Name, core.FormatDuration(v.Ahead.Abs().Round(time.Second)), direction)
}

// WrongClocks returns the clocks that were last judged wrong, sorted by name.
func (p *Part) WrongClocks() (list []ClockView) {
	for _, s := range p.view.Clock().Skews {
		list = append(list, ClockView{Name: p.view.Name(s.Node), Ahead: s.Ahead})
	}
	slices.SortFunc(list, func(a, b ClockView) int { return strings.Compare(a.Name, b.Name) })
	return list
}
