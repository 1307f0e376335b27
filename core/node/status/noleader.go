package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/wire"
)

// This file is why a cluster has no leader, in words for people who must do
// something about it.

// plightAfter is how long there must have been no leader before this node says
// why without being asked: longer than any election.
const plightAfter = 5 * time.Second

// plight is why there is no leader, and what can be done; empty where there is
// one, or nothing is known that stands in the way of one.
func (n *Part) plight() (why, hint string) {
	voters := n.view.Log().Voters()
	if !n.view.Self().Joined || n.view.Leader().ID != 0 || len(voters) == 0 {
		return "", ""
	}
	if _, why, hint = n.host.Certificate(); why != "" {
		return why, hint
	}
	doubtful, void := n.host.Log().Doubtful(), n.host.Log().Void()
	silent := n.silent(voters, void)
	need := len(voters)/2 + 1
	switch able := len(voters) - len(silent) - len(void); {
	case able < need:
		return fmt.Sprintf("of the %d voters %d are needed to elect one%s%s", len(voters), need,
				n.those(silent, "does not answer", "do not answer"), n.those(void, "has lost its log", "have lost their logs")),
			"start the missing voters, and nothing is lost; if too many are gone for good: " + recoverHint
	case len(doubtful) > 0 && len(n.silent(n.host.Log().Witnesses(), void)) > 0:
		silent = n.silent(n.host.Log().Witnesses(), void)
		return fmt.Sprintf("a crash cut short the last write of %s, and only %s could say what it contained%s",
				n.namesOf(doubtful), n.namesOf(silent), n.those(silent, "does not answer", "do not answer")),
			fmt.Sprintf("start %s, and nothing is lost; if it is gone for good: %s", n.namesOf(silent), recoverHint)
	}
	return "", ""
}

const recoverHint = "stop the node on a surviving machine and run hb recover --dry-run there, which explains what to do"

// silent are those who do not answer, without those who have nothing to say.
func (n *Part) silent(ids, void []core.RaftID) (some []core.RaftID) {
	for _, id := range ids {
		if !slices.Contains(void, id) && !n.view.Responsive(id) {
			some = append(some, id)
		}
	}
	return some
}

// those is a clause about some voters; nothing about none.
func (n *Part) those(ids []core.RaftID, one, many string) string {
	switch len(ids) {
	case 0:
		return ""
	case 1:
		return ", and " + n.namesOf(ids) + " " + one
	}
	return ", and " + n.namesOf(ids) + " " + many
}

func (n *Part) namesOf(ids []core.RaftID) string {
	var names []string
	for _, raft := range ids {
		name := raft.String()
		if id, ok := n.view.NodeOf(raft); ok {
			name = n.view.Name(id)
		}
		names = append(names, name)
	}
	slices.Sort(names)
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// LogNoLeader logs why there has been no leader for so long, once.
func (n *Part) LogNoLeader() {
	if leader := n.view.Leader(); leader.ID != 0 {
		if n.saidPlight != "" {
			n.Headline(n.leaderRecord(leader))
		}
		n.saidPlight = ""
		return
	}
	if n.view.Leaderless() < plightAfter {
		return
	}
	if why, hint := n.plight(); why != n.saidPlight {
		if n.saidPlight = why; why != "" {
			n.out.Log(true, fmt.Sprintf("no leader: %s; %s", why, hint))
		}
	}
}

// NoQuorum is the answer to a read that no quorum confirmed.
func (n *Part) NoQuorum() *core.Fault {
	if !n.view.Self().Joined {
		return core.Faultf(core.CodeNoQuorum, "this node is not in a cluster yet")
	}
	if why, hint := n.plight(); why != "" {
		return core.Faultf(core.CodeNoQuorum, "no leader: %s", why).WithHint("%s", hint)
	}
	fault := core.Faultf(core.CodeNoQuorum, "there is no leader, or no quorum confirms it")
	if i := slices.IndexFunc(n.host.BrokenLinks(), func(l *wire.BrokenLink) bool { return l.Via == 0 && !l.UdpOnly }); i >= 0 {
		fault.Message += ": " + n.view.Ledger().LinkText(n.host.BrokenLinks()[i])
		return fault.WithHint("hb probe --mesh shows which members reach each other")
	}
	return fault
}
