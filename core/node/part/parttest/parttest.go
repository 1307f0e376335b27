// Package parttest lets the parts of a node be tested without a node.
//
// A [Cluster] provides a part.Env with a real ledger, member table, request table and
// commit pipeline. In place of Raft it has a log that commits what it is given, and
// confirms reads, whenever the test calls Settle. A test changes the exported fields to
// set the scene, and reads what the part has sent from Replies, Frames and Lines.
package parttest

import (
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/links/clocks"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/wire"
)

// The Unix time at which a Cluster begins.
const epoch = 1_767_225_600 * time.Second

// A Frame is a frame that a part has sent to a member.
type Frame struct {
	To core.NodeID
	*wire.Envelope
}

// A Reply is an answer to a client.
type Reply struct {
	Body any
	Last bool
}

// A Cluster is the surroundings of a part on member 1. The members have the node and Raft
// IDs 1, 2, 3 and so on, the names n1, n2, n3 and the addresses 10.0.0.1:7117 and following.
type Cluster struct {
	part.Env

	Now    core.Instant
	Offset time.Duration // Unix time minus Now
	Clock  clocks.Judgement
	Self   cluster.Self
	Ledger *ledger.State
	Table  *member.Table

	Leader    core.NodeID // 0 is none
	Term      uint64
	Voters    []core.RaftID
	NoQuorum  bool // proposals and reads wait
	DiskBusy  bool // an append is on its way to the disk
	Isolated  bool
	RoundTrip time.Duration
	Peers     map[core.NodeID]cluster.Peer
	PathDown  map[core.NodeID]time.Duration

	// OnApplied, OnAdvance and Screen connect the part, if they are not nil. Without
	// Screen, the leader accepts every proposal.
	OnApplied func(*ledger.Outcome)
	OnAdvance func()
	Screen    func(*wire.Command)

	Replies   map[uint64][]Reply
	Frames    []Frame
	Lines     []string
	Committed []*wire.Command // what the ledger has applied since New

	lastLeader cluster.Leader
	log        []replog.Event // proposals and reads that wait for a quorum
	requests   uint64
}

// New returns a cluster of n members that are up, at the newest feature level. Member 1
// leads, and the first three vote. If charter is not nil, it prepares the empty ledger.
func New(n int, charter func(*ledger.State)) *Cluster {
	c := &Cluster{
		Now: core.Instant(time.Hour), Offset: epoch, Clock: clocks.Judgement{Verdict: clocks.Agrees, Offset: epoch},
		Leader: 1, Term: 1, Ledger: ledger.Found(core.ClusterID{1}, "test", 0),
		Peers: map[core.NodeID]cluster.Peer{}, PathDown: map[core.NodeID]time.Duration{}, Replies: map[uint64][]Reply{},
	}
	self := Row(1)
	c.Self = cluster.Self{
		ID: 1, Raft: 1, Instance: 1, Started: c.Now, Joined: true, Cluster: core.ClusterID{1}, ClusterName: "test",
		Name: self.Name, Addr: self.Addr, Version: self.Version, Features: self.Features, Detector: "swim", Period: time.Second,
	}
	c.View, c.Out = cluster.View{State: state{c}}, outlet{c}
	c.Clients = requests.New(c.Self.Instance, c.View.Now, func(id uint64, body any, last bool) {
		c.Replies[id] = append(c.Replies[id], Reply{body, last})
	})
	c.Commit = commit.New(c.View, c.Out, c.Clients, host{c}, commit.Limits{})
	if charter != nil {
		charter(c.Ledger)
	}
	c.Table = member.New(self)
	up := &wire.MemberUp{}
	for i := 1; i <= n; i++ {
		row := Row(core.NodeID(i))
		c.Table.Merge(c.Now, member.Evidence{Row: row})
		up.Rows = append(up.Rows, member.ToWire(c.Now, row))
		if i <= 3 {
			c.Voters = append(c.Voters, row.Raft)
		}
	}
	c.Apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: up}},
		&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	c.Committed = nil
	return c
}

// Row returns the row of a member that is alive.
func Row(id core.NodeID) member.Row {
	return member.Row{
		ID: id, Raft: core.RaftID(id), Instance: 1, Status: core.Alive, Name: fmt.Sprint("n", uint64(id)), Version: "test", Features: core.FeaturesNow,
		Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(id >> 8), byte(id)}), 7117),
	}
}

// Apply applies one entry with these commands, as if any member had proposed them.
func (c *Cluster) Apply(commands ...*wire.Command) []ledger.Outcome {
	outcomes := c.Ledger.Apply(c.Ledger.Applied()+1, &wire.Entry{WallNanos: c.View.ClusterWall(), Commands: commands})
	c.Committed = append(c.Committed, commands...)
	for i := range outcomes {
		if c.OnApplied != nil {
			c.OnApplied(&outcomes[i])
		}
		c.Commit.Applied(&outcomes[i])
	}
	return outcomes
}

// Open opens a request of a user, who may be "", and returns its ID for the part's Handle.
func (c *Cluster) Open(user string) uint64 {
	c.requests++
	c.Clients.Open(c.requests, user)
	return c.requests
}

// Answer returns the last reply to a request, and whether that has come.
func (c *Cluster) Answer(id uint64) (body any, ok bool) {
	if replies := c.Replies[id]; len(replies) > 0 && replies[len(replies)-1].Last {
		return replies[len(replies)-1].Body, true
	}
	return nil, false
}

// Settle does what is due, and commits and confirms until nothing is left to do.
func (c *Cluster) Settle() {
	for {
		if c.Leader != 0 {
			c.lastLeader = c.View.Leader()
		}
		c.Commit.Advance()
		c.Clients.Advance()
		c.Clients.ServeReport()
		if c.OnAdvance != nil {
			c.OnAdvance()
		}
		c.Commit.Flush()
		if len(c.log) == 0 || c.NoQuorum {
			return
		}
		ev := c.log[0]
		c.log = c.log[1:]
		c.complete(ev)
	}
}

// complete commits a proposal or confirms a read.
func (c *Cluster) complete(ev replog.Event) {
	switch ev := ev.(type) {
	case replog.Read:
		c.Commit.ReadAnswered(ev.Ticket, commit.ReadIndex{OK: true, Index: c.Ledger.Applied(), Term: c.Term, Leader: c.Self.ID})
	case replog.Propose:
		for _, data := range ev.Data {
			e, err := wire.DecodeEntry(data)
			if err != nil {
				panic(err)
			}
			c.Apply(e.Commands...)
		}
	}
}

// Pass lets d pass in steps of 10 ms, and settles before and after each.
func (c *Cluster) Pass(d time.Duration) {
	c.Settle()
	for end := c.Now.Add(d); c.Now < end; c.Settle() {
		c.Now = min(end, c.Now.Add(10*time.Millisecond))
	}
}

// Sent returns the frames of c whose body has type B, such as *wire.Envelope_Propose.
func Sent[B any](c *Cluster) (frames []Frame) {
	for _, f := range c.Frames {
		if _, ok := f.Body.(B); ok {
			frames = append(frames, f)
		}
	}
	return frames
}
