package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/wire"
)

// Get is answered by a View.
type Get struct{ request }

// View is this node in one page.
type View struct {
	ID              core.NodeID
	Name, Version   string
	Cluster         cluster.Info
	Features        FeaturesView
	Detector        string
	Leader          cluster.LeaderView // zero ID: none known
	Term            uint64
	Commit, Applied uint64
	Voters          []core.NodeID
	Role            string
	Health          string // healthy, degraded, isolated, no-quorum
	Plight, ToDo    string // why there is no leader, as far as that is known, and what to do
	Stress          uint16
	Uptime          time.Duration
	Work            WorkView
	MembersAlive    int
	Members         int
	Unable          []*wire.Unable // what this node is configured to run and cannot
	Unconfined      string         // why what a task starts may get away from it here; empty: it cannot
	Unlimited       []string       // the limits of tasks, by their keys in hb.toml, that do not bind here
	CertifiedUntil  int64          // Unix time in nanoseconds; 0: no certificate
	Paused          bool           // the cluster was restored paused
	OnceBy          string         // the member whose hb.toml has tasks run at most once; empty: none
	Faults          FaultsView
	RoundTrip       time.Duration // to the leader or to a majority of the voters, whichever is longer
}

// WorkView counts tasks. Ended are those that ended since this node started,
// by their last status.
type WorkView struct {
	Queued, Granted int
	Held            int // they wait for others, or for their time
	Ended           map[string]uint64
}

// statusView is this node in one page.
func (n *Part) statusView() View {
	leader := n.view.Leader()
	v := View{
		ID: n.view.ID(), Name: n.view.Self().Name, Version: n.view.Self().Version, Cluster: n.view.Self().Info(),
		Detector: n.view.Self().Detector, Term: max(n.view.Log().Term(), leader.Term),
		Commit: n.view.Log().Commit(), Applied: n.view.Ledger().Applied(), Role: n.view.Role(n.view.ID()),
		Health: n.host.Health(), Stress: n.host.Load().Stress, Uptime: n.view.Now().Sub(n.view.Self().Started),
	}
	if leader.ID != 0 {
		v.Leader = cluster.LeaderView{ID: leader.ID, Name: n.view.Name(leader.ID), Term: leader.Term, Self: leader.ID == n.view.ID()}
		v.Leader.Addr, _ = n.view.Addr(leader.ID)
	}
	for _, raft := range n.view.Log().Voters() {
		if id, ok := n.view.NodeOf(raft); ok {
			v.Voters = append(v.Voters, id)
		}
	}
	slices.SortFunc(v.Voters, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(n.view.Name(a), n.view.Name(b)), cmp.Compare(a, b))
	})
	v.Features, v.Faults, v.RoundTrip = n.featuresView(), n.faultsView(), n.view.RoundTrip()
	v.Work = WorkView{Queued: n.view.Ledger().Waiting(), Held: n.view.Ledger().Held(), Granted: n.view.Ledger().Granted(), Ended: maps.Clone(n.counted.ended)}
	v.Unable, v.Unconfined, v.Unlimited = n.view.Self().Offer.GetUnable(), n.opts.Unconfined, n.opts.Unlimited
	v.Plight, v.ToDo = n.plight()
	v.OnceBy, v.Paused = n.view.Ledger().OnceBy(nil), n.view.Ledger().Paused()
	v.CertifiedUntil, _, _ = n.host.Certificate()
	v.Members, v.MembersAlive = n.counts()
	return v
}

// FeaturesView is the feature level of the cluster and of this program; Holding are
// the members with a lower one than this program's.
type FeaturesView struct {
	Cluster, Here core.Features
	Holding       []string
}

// featuresView says what the cluster can carry out, and who holds it back.
func (n *Part) featuresView() FeaturesView {
	v := FeaturesView{Cluster: n.view.Ledger().Features(), Here: n.view.Self().Features}
	level, holding := n.view.Ledger().Attainable()
	if level >= n.view.Self().Features {
		return v
	}
	for _, m := range holding {
		v.Holding = append(v.Holding, fmt.Sprintf("%s (hb %s)", m.Row.Name, m.Row.Version))
	}
	return v
}

// FaultsView lists what is broken although the members concerned live.
type FaultsView struct {
	Links    []LinkView
	Impaired []*wire.Impaired
	// QueueFull says whose tasks fill the queue; empty while it has room.
	QueueFull string
	// Unfit says why this node cannot start tasks; empty while it can.
	Unfit string
}

// LinkView is a broken link and a sentence that describes it.
type LinkView struct {
	*wire.BrokenLink
	Text string
}

func (n *Part) faultsView() FaultsView {
	report := n.host.HealthReport()
	v := FaultsView{Impaired: report.Members, Unfit: n.host.Obstacle()}
	if n.view.Ledger().QueueFull() {
		v.QueueFull = fmt.Sprintf("the queue is full with %d open tasks", n.view.Ledger().Open())
		if user, open := n.view.Ledger().Busiest(); user != "" {
			v.QueueFull += fmt.Sprintf(", %d of them submitted by %s", open, user)
		}
	}
	for _, l := range report.Links {
		v.Links = append(v.Links, LinkView{l, n.view.Ledger().LinkText(l)})
	}
	return v
}

// GetLeader is answered by a LeaderView: confirmed by a quorum between the
// question and the answer, or (Stale) what this node last knew. Without a
// quorum it is refused with CodeNoQuorum after two seconds.
type GetLeader struct {
	request
	Stale bool
}

// askLeader answers who leads.
func (n *Part) askLeader(id uint64, q GetLeader) {
	if q.Stale {
		n.clients.Reply(id, n.view.LastLeaderView())
		return
	}
	n.commit.Confirm(func(res commit.ReadIndex) {
		if !res.OK {
			n.clients.Reply(id, n.NoQuorum())
			return
		}
		v := n.view.DescribeLeader(res.Leader, res.Term)
		v.Confirmed = true
		n.clients.Reply(id, v)
	})
}
