package status

import (
	"fmt"
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/cluster"
	"hb/core/text/hostlist"
)

// fallbacksNamed is how many members on a fallback address are described.
const fallbacksNamed = 3

// ephemeralMajority returns a warning, "; " and its remedy if the quorum depends on members that
// joined with --forget-after and are not promoted, or else "".
func (p *Part) ephemeralMajority() string {
	var workers, demoted []string
	permanent, voters := 0, len(p.view.Log().Voters())
	for _, m := range p.view.Ledger().Directory().Members() {
		switch vote := directory.Vote(m.Vote); {
		case m.State == directory.Left:
		case vote != directory.VoteWanted && p.view.Ledger().Authority().Ephemeral(core.NodeID(m.Row.Id)):
			if cluster.IsVoter(p.view.Log().Role(core.RaftID(m.Row.Raft))) {
				workers = append(workers, m.Row.Name)
			}
		case vote >= directory.VoteUnwanted:
			demoted = append(demoted, m.Row.Name)
		default:
			permanent++
		}
	}
	if len(workers) <= voters/2 || p.view.Log().Joint() {
		return ""
	}
	remedy := "let a machine join with a token without --forget-after"
	switch {
	case permanent > voters/2:
		remedy = "the votes move once the other members have been up for ten seconds"
	case permanent > 0:
		remedy = fmt.Sprintf("keep the majority on the others: hb voters set %d", 2*permanent-1)
	case len(demoted) > 0:
		remedy = "let a permanent member vote: hb voters auto " + demoted[0]
	}
	slices.Sort(workers)
	return fmt.Sprintf("%d of %d voters joined with --forget-after (%s), so the cluster stops when they go; %s", len(workers), voters, hostlist.Some(workers), remedy)
}

// fallbacks returns a warning about the members that were lately forced off their address, or "".
func (p *Part) fallbacks() string {
	var list []string
	for _, m := range p.view.Ledger().Directory().Members() {
		if ledger.OnFallback(m, p.view.ClusterWall()) {
			list = append(list, fmt.Sprintf("%s uses the fallback address %s until members reach it at %s again", m.Row.Name, m.Move.To, m.Move.Fallback))
		}
	}
	slices.Sort(list)
	if len(list) > fallbacksNamed {
		list = append(list[:fallbacksNamed], fmt.Sprintf("%d more members use a fallback address", len(list)-fallbacksNamed))
	}
	return strings.Join(list, "; ")
}
