package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/fsm"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// Get asks for a summary of this node. The answer is a View.
type Get struct{ request }

// A View is a summary of this node, as hb status shows it.
type View struct {
	ID                           core.NodeID
	Name, Version                string
	Cluster                      cluster.Info
	Features                     FeaturesView
	Detector                     string
	Leader                       cluster.LeaderView // zero ID: none known
	Term                         uint64
	Commit, Applied              uint64
	Voters                       []core.NodeID
	MajorityZone                 string // holds a majority of the votes although it need not; may be empty
	MajorityVotes                int    // how many votes it holds
	Role                         string
	Health                       string // healthy, degraded, isolated, no-quorum
	NoLeaderReason, NoLeaderHint string // why there is no leader, if that is known, and the remedy
	Stress                       uint16
	Uptime                       time.Duration
	Work                         WorkView
	MembersAlive                 int
	Members                      int
	WorkersUp, WorkersDown       int
	Pool                         string         // of this node, if it is a worker
	Unable                       []*wire.Unable // what this node is configured to run and cannot
	Unconfined                   string         // why a task's processes may escape from it here; empty if they cannot
	Unlimited                    []string       // the task limits that are not enforced here, by their keys in hb.toml
	CertifiedUntil               int64          // Unix time in nanoseconds; 0: no certificate
	Paused                       bool           // the cluster was restored paused
	OnceBy                       string         // the member whose hb.toml makes tasks run at most once, if any
	Faults                       FaultsView
	RoundTrip                    time.Duration // to the leader or to a majority of the voters, whichever is longer
	Slack                        time.Duration // see package overload
	StateMachines                []fsm.Status
	Drained                      bool
	Pools                        []ledger.Demand
	ExpiringTokens               []*wire.JoinToken // read only
	Wall                         int64             // the cluster's Unix time in nanoseconds
}

// A WorkView counts tasks. Ended counts those that have ended since this node started, by
// final status.
type WorkView struct {
	Queued, Granted int
	Held            int // waiting for other tasks or for their start time
	Ended           map[string]uint64
}

// A FeaturesView holds the feature levels of the cluster and of this program. Holding names
// the members that keep the cluster below this program's level.
type FeaturesView struct {
	Cluster, Here core.Features
	Holding       []string
}

// A FaultsView lists the faults of members that are alive.
type FaultsView struct {
	Links    []LinkView
	Clocks   []ClockView
	Impaired []*wire.Impaired
	// QueueFull describes whose tasks fill the queue. It is empty while there is room.
	QueueFull string
	// FullShares are the shares of the cluster's limits that pools have used up.
	FullShares []ledger.FullShare
	// Unfit is why this node cannot start tasks. It is empty while it can.
	Unfit string
	// Uncommitted is for how long this voter has waited for a commit, if that is too long.
	Uncommitted time.Duration
	// EphemeralMajority and Fallbacks are warnings about the voters and addresses, or empty.
	EphemeralMajority, Fallbacks string
}

// A LinkView is a broken link and a sentence that describes it.
type LinkView struct {
	*wire.BrokenLink
	Text string
}

func (p *Part) statusView() View {
	leader := p.leader()
	v := View{
		ID: p.view.ID(), Name: p.view.Self().Name, Version: p.view.Self().Version, Cluster: p.view.Self().Info(),
		Detector: p.view.Self().Detector, Term: max(p.view.Log().Term(), p.view.Leader().Term),
		Commit: p.view.Log().Commit(), Applied: p.view.Ledger().Applied(), Role: p.view.Role(p.view.ID()),
		Slack: p.view.Overload.Slack(), Health: p.health(), Stress: p.host.Load().Stress, Uptime: p.view.Now().Sub(p.view.Self().Started),
	}
	if leader.ID != 0 {
		v.Leader = p.view.DescribeLeader(leader.ID, leader.Term)
	}
	v.Voters = p.view.Voters()
	slices.SortFunc(v.Voters, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(p.view.Name(a), p.view.Name(b)), cmp.Compare(a, b))
	})
	v.Features, v.Faults, v.RoundTrip = p.featuresView(), p.faultsView(), p.view.RoundTrip()
	v.Work = WorkView{Queued: p.view.Ledger().Waiting(), Held: p.view.Ledger().Held(), Granted: p.view.Ledger().Granted(), Ended: maps.Clone(p.counters.ended)}
	v.Unable, v.Unconfined, v.Unlimited = p.view.Self().Offer.GetUnable(), p.opts.Unconfined, p.opts.Unlimited
	own := p.view.Ledger().Offerable(p.view.Self().Offer)
	own.Node = uint64(p.view.ID())
	logged, _ := p.view.Ledger().Directory().Member(p.view.ID())
	if u := ledger.Refused(own, logged.GetOffer()); u != nil {
		v.Unable = append([]*wire.Unable{u}, v.Unable...)
	}
	v.NoLeaderReason, v.NoLeaderHint = p.noLeaderReason()
	v.OnceBy, v.Paused = p.view.Ledger().OnceBy(nil), p.view.Ledger().Paused()
	v.CertifiedUntil, _, _ = p.host.Certificate()
	v.MajorityZone, v.MajorityVotes = p.zoneMajority()
	v.StateMachines = ledger.StateMachines(p.view.Ledger()).Statuses(p.view.Wall())
	v.Members, v.MembersAlive = p.counts()
	v.WorkersUp, v.WorkersDown = p.workerCounts()
	v.Drained, v.Wall = logged.GetDrained(), p.view.ClusterWall()
	pools := ledger.Pools{Of: p.view.Ledger()}
	v.Pools, v.ExpiringTokens = pools.Demands(v.Wall), pools.ExpiringTokens(v.Wall)
	return v
}

func (p *Part) featuresView() FeaturesView {
	v := FeaturesView{Cluster: p.view.Ledger().Features(), Here: p.view.Self().Features}
	level, holding := p.view.Ledger().Directory().Attainable()
	if level >= p.view.Self().Features {
		return v
	}
	for _, m := range holding {
		v.Holding = append(v.Holding, fmt.Sprintf("%s (hb %s)", m.Row.Name, m.Row.Version))
	}
	return v
}

func (p *Part) faultsView() FaultsView {
	report := p.host.HealthReport()
	if p.leader().ID == 0 { // nobody keeps the log's report up to date
		report = &wire.Health{Links: p.host.BrokenLinks(), Members: report.Members}
	}
	v := FaultsView{Clocks: p.WrongClocks(), Impaired: report.Members, Unfit: p.host.Obstacle(), EphemeralMajority: p.ephemeralMajority(), Fallbacks: p.fallbacks()}
	v.Uncommitted = p.uncommitted()
	v.FullShares = append(ledger.Pools{Of: p.view.Ledger()}.Full(), p.fullShares()...)
	if p.view.Ledger().QueueFull() {
		v.QueueFull = fmt.Sprintf("the queue is full with %d open tasks", p.view.Ledger().Open())
		if user, open := p.view.Ledger().Busiest(); user != "" {
			v.QueueFull += fmt.Sprintf(", %d of them submitted by %s", open, user)
		}
	}
	for _, l := range report.Links {
		v.Links = append(v.Links, LinkView{l, p.view.Ledger().Directory().LinkText(l)})
	}
	return v
}
