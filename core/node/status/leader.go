package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// GetLeader asks who leads. The answer is a cluster.LeaderView that a quorum has confirmed
// since the request or, with Stale, of the last leader that this node has known. Without a
// quorum, the request fails with CodeNoQuorum after two seconds.
type GetLeader struct {
	request
	Stale bool
}

func (p *Part) handleGetLeader(id uint64, q GetLeader) {
	if q.Stale {
		p.clients.Reply(id, p.view.LastLeaderView())
		return
	}
	p.commit.Confirm(func(res commit.ReadIndex) {
		if !res.OK {
			p.clients.Reply(id, p.NoQuorum())
			return
		}
		v := p.view.DescribeLeader(res.Leader, res.Term)
		v.Confirmed = true
		p.clients.Reply(id, v)
	})
}

// NoQuorum returns the error for a request that no quorum has answered, with the cause if
// it is known.
func (p *Part) NoQuorum() *core.Fault {
	if !p.view.Self().Joined {
		return core.Faultf(core.CodeNoQuorum, "this node is not in a cluster yet").WithHint("hb wait ready waits until it is; hb doctor says what keeps it out")
	}
	if why, hint := p.noLeaderReason(); why != "" {
		return core.Faultf(core.CodeNoQuorum, "no leader: %s", why).WithHint("%s", hint)
	}
	fault := core.Faultf(core.CodeNoQuorum, "there is no leader, or no quorum confirms it")
	if i := slices.IndexFunc(p.host.BrokenLinks(), func(l *wire.BrokenLink) bool { return l.Via == 0 && !l.UdpOnly }); i >= 0 {
		fault.Message += ": " + p.view.Ledger().Directory().LinkText(p.host.BrokenLinks()[i])
		return fault.WithHint("hb probe --mesh shows which members reach each other")
	}
	leader := p.leader().ID
	if leader == 0 || leader == p.view.ID() {
		return fault
	}
	fault.Message = "the leader's answer is late"
	if len(p.view.Voters()) > 1 {
		fault.Message += ", or no quorum confirms it"
	}
	return fault.WithHint("hb probe %s tests the link to the leader", p.view.Name(leader))
}

// leaderLostAfter is how long no path may reach the leader before it is not shown any more. A
// relay is found sooner.
const leaderLostAfter = 3 * time.Second

// leader returns the leader that users are shown. A member without a vote knows its leader only
// from gossip, which never retracts one. So it shows none that it cannot reach, and none once a
// majority of the voters is dead.
func (p *Part) leader() cluster.Leader {
	leader := p.view.Leader()
	if p.view.Shuns(leader.ID) {
		return cluster.Leader{}
	}
	if p.view.Votes() {
		return leader
	}
	cutOff := p.view.Members().Isolated() && p.view.Status(leader.ID) == core.Unreachable
	if cutOff || p.view.PathDown(leader.ID) >= leaderLostAfter {
		return cluster.Leader{}
	}
	voters := p.view.Voters()
	dead := 0
	for _, id := range voters {
		if s := p.view.Status(id); (s == core.Dead || s == core.Left) && !p.bypassed(id) {
			dead++
		}
	}
	if dead > 0 && 2*dead >= len(voters) {
		return cluster.Leader{}
	}
	return leader
}

// bypassed reports whether a member that seems dead is still reached, by TCP or through a relay.
func (p *Part) bypassed(id core.NodeID) bool {
	return slices.ContainsFunc(p.host.HealthReport().GetLinks(), func(l *wire.BrokenLink) bool {
		return (core.NodeID(l.A) == id || core.NodeID(l.B) == id) && (l.UdpOnly || l.Via != 0)
	})
}

// health returns the host's health, or no-quorum if its leader cannot have a quorum.
func (p *Part) health() string {
	if health := p.host.Health(); health == "isolated" || p.leader().ID != 0 {
		return health
	}
	return "no-quorum"
}

const recoverHint = "stop a surviving node, and read what hb recover --dry-run says there"

// noLeaderReason returns why there is no leader and what the operator can do about it. Both
// are empty if there is a leader, or if nothing is known to prevent an election.
func (p *Part) noLeaderReason() (why, hint string) {
	voters := p.view.Log().Voters()
	if !p.view.Self().Joined || p.leader().ID != 0 {
		return "", ""
	}
	if why, hint = p.tooOldReason(); why != "" || len(voters) == 0 {
		return why, hint
	}
	if _, why, hint = p.host.Certificate(); why != "" {
		return why, hint
	}
	doubtful, void := p.host.Log().Doubtful(), p.host.Log().Void()
	unresponsive := p.unresponsive(voters, void)
	need := len(voters)/2 + 1
	alive := slices.DeleteFunc(slices.Clone(unresponsive), func(raft core.RaftID) bool {
		id, _ := p.view.NodeOf(raft)
		return p.view.Status(id) != core.Alive || p.view.Members().Isolated()
	})
	switch able := len(voters) - len(unresponsive) - len(void); {
	case able < need && able+len(alive) >= need:
		return fmt.Sprintf("an election needs %d of the %d voters%s%s by TCP", need, len(voters),
				p.clause(void, "has lost its log", "have lost their logs"), p.clause(unresponsive, "does not answer", "do not answer")),
			"enough voters are alive, so find what drops the connections, on " + p.view.Self().Name + ": hb doctor"
	case able < need:
		return fmt.Sprintf("an election needs %d of the %d voters%s%s", need, len(voters),
				p.clause(unresponsive, "does not answer", "do not answer"), p.clause(void, "has lost its log", "have lost their logs")),
			"start the missing voters, and no data is lost, but no job starts until then; only if a majority can never come back, " + recoverHint +
				"; if the cluster has gone on with other voters, join it again with hb join TOKEN HOST"
	case len(doubtful) > 0 && len(p.unresponsive(p.host.Log().Witnesses(), void)) > 0:
		unresponsive = p.unresponsive(p.host.Log().Witnesses(), void)
		return fmt.Sprintf("a crash cut short the last write of %s, and only %s could say what it contained%s",
				p.namesOf(doubtful), p.namesOf(unresponsive), p.clause(unresponsive, "does not answer", "do not answer")),
			fmt.Sprintf("start %s, and no data is lost, but no job starts until then; if it is gone for good, %s", p.namesOf(unresponsive), recoverHint)
	}
	return "", ""
}

// tooOldReason is noLeaderReason for a node that shuns a running voter, or the leader.
func (p *Part) tooOldReason() (why, hint string) {
	runsShunned := func(id core.NodeID) bool { return p.view.Shuns(id) && p.view.Status(id) == core.Alive }
	if !slices.ContainsFunc(p.view.Voters(), runsShunned) && !runsShunned(p.view.Leader().ID) {
		return "", ""
	}
	return "hb is too old on " + hostlist.Some(p.view.TooOldMembers()) + " to work with this node",
		"install hb " + p.view.Self().Version + " there, too, and no data is lost"
}

// unresponsive returns those of ids that do not answer, except the voters in void, which
// have lost their logs.
func (p *Part) unresponsive(ids, void []core.RaftID) (found []core.RaftID) {
	for _, id := range ids {
		if !slices.Contains(void, id) && !p.view.Responsive(id) {
			found = append(found, id)
		}
	}
	return found
}

// clause returns ", and NAMES PREDICATE" with the predicate one or many, or "" if ids is empty.
func (p *Part) clause(ids []core.RaftID, one, many string) string {
	switch len(ids) {
	case 0:
		return ""
	case 1:
		return ", and " + p.namesOf(ids) + " " + one
	}
	return ", and " + p.namesOf(ids) + " " + many
}

// namesOf returns the sorted names of voters, like "a, b and c".
func (p *Part) namesOf(ids []core.RaftID) string {
	var names []string
	for _, raft := range ids {
		names = append(names, p.raftName(raft))
	}
	slices.Sort(names)
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}
