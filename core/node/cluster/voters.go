package cluster

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// RaftOf returns a member's current Raft ID.
func (v View) RaftOf(id core.NodeID) (core.RaftID, bool) {
	if id == v.ID() {
		return v.Self().Raft, true
	}
	if m, ok := v.Ledger().Directory().Member(id); ok && m.Row.Raft != 0 {
		return core.RaftID(m.Row.Raft), true
	}
	row, ok := v.Table().Get(id)
	return row.Raft, ok && row.Raft != 0
}

// Role returns "leader", "voter", "learner" or "member".
func (v View) Role(id core.NodeID) string {
	if v.Leader().ID == id {
		return "leader"
	}
	raft, ok := v.RaftOf(id)
	if !ok {
		return "member"
	}
	if role := v.Log().Role(raft); role != "leader" {
		return role
	}
	return "voter"
}

// RoleWorker is the role of a machine that only runs tasks.
const RoleWorker = "worker"

// IsVoter reports whether members of a role vote.
func IsVoter(role string) bool { return role == "leader" || role == "voter" }

// Votes reports whether this node takes part in elections.
func (v View) Votes() bool { return IsVoter(v.Log().Role(v.Self().Raft)) }

// Voters returns the voters whose node IDs are known.
func (v View) Voters() []core.NodeID {
	var ids []core.NodeID
	for _, raft := range v.Log().Voters() {
		if id, known := v.NodeOf(raft); known {
			ids = append(ids, id)
		}
	}
	return ids
}

// Responsive reports whether a voter is believed to be alive and streams reach it.
func (v View) Responsive(raft core.RaftID) bool {
	id, ok := v.NodeOf(raft)
	if !ok {
		return false
	}
	row, known := v.Table().Get(id)
	return id == v.ID() || known && row.Living() && v.PathDown(id) < time.Second
}

// EligibleVoters returns how many members other than except vote or could vote.
func (v View) EligibleVoters(except core.NodeID) int {
	count := 0
	for _, m := range v.Ledger().Directory().Members() {
		able := m.State == directory.Up && directory.Vote(m.Vote) < directory.VoteUnwanted
		if core.NodeID(m.Row.Id) != except && m.State != directory.Left && (able || IsVoter(v.Log().Role(core.RaftID(m.Row.Raft)))) {
			count++
		}
	}
	return count
}

// Transient returns why a member is expected to come and go, or "".
func (v View) Transient(m *wire.Agreed) string {
	if v.Ledger().Authority().Ephemeral(core.NodeID(m.Row.Id)) {
		return "its join token has --forget-after"
	}
	if v.Intermittent(m) {
		return "it was down or restarted several times lately"
	}
	return ""
}

// Intermittent reports whether a member was down repeatedly.
func (v View) Intermittent(m *wire.Agreed) bool {
	return ledger.Intermittent(m, v.ClusterWall(), IsVoter(v.Log().Role(core.RaftID(m.Row.Raft))))
}

// Leaderless returns for how long this node has known no leader.
func (v View) Leaderless() time.Duration {
	if v.Leader().ID != 0 {
		return 0
	}
	return v.Now().Sub(max(v.Self().Started, v.LastLeader().Heard))
}

// DescribeLeader returns the view of the member that leads in a term.
func (v View) DescribeLeader(id core.NodeID, term uint64) LeaderView {
	addr, _ := v.Addr(id)
	return LeaderView{ID: id, Name: v.Name(id), Addr: addr, Term: term, Self: id == v.ID()}
}

// LastLeaderView returns the view of the last known leader, with its age.
func (v View) LastLeaderView() LeaderView {
	last := v.LastLeader()
	view := v.DescribeLeader(last.ID, last.Term)
	if last.ID != 0 {
		view.Age = v.Now().Sub(last.Heard)
	}
	return view
}

// Graceful reports whether a member that is down for this reason announced it itself.
func Graceful(reason string) bool {
	return reason == ledger.Shutdown || reason == ledger.Restart || reason == ledger.Overdue
}
