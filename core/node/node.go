// Package node composes all protocols into one state machine: the whole of a node but
// its sockets, disk, processes and clock.
//
// A driver calls Step with whatever happens and performs the effects in their order. It
// calls Step with a Tick no later than Next. Everything that the node owns belongs to the
// goroutine that calls Step.
//
// A [Node] itself keeps its identity, the membership, the replicated log with its
// snapshots, the clocks and the table of rights. It passes each event to whatever it
// concerns, and then lets everything go on that is due (settle, in step.go):
//
//	Datagram → discovery, membership → agreement ─┐
//	Request  → a part ────────────────────────────┼→ commit → log → ledger → the parts
//	Frame    → rights → the log or a part ────────┘
//
// # Parts
//
// Every other feature is a part: a package with private state that cannot see Node.
// Package part has their rules. hosts.go is the only way from one part to another.
//
//	keys        the keys of datagrams and secrets
//	admission   join tokens and certificates
//	probe       tests of links, for hb probe
//	values      shared values and secrets
//	replicas    the state machines of other programs
//	locks       the clients of locks, and their leases
//	tasks       requests about tasks, their output, and schedules
//	work        the dispatcher and the runner
//	workers     the machines that only run tasks
//	turns       rolling runs
//	paths       the path of the streams to each member
//	presence    the status that users are shown for each member
//	fitness     whether this node and the members can work
//	warnings    the problems that only one machine can find
//	lifecycle   stopping, leaving, draining, handing over
//	status      views, events and log lines
//
// They are built on these:
//
//	cluster     what a part may read of the cluster, and how it sends
//	requests    the open requests of local clients
//	commit      proposals and linearizable reads
//	part        the rules of a part, and a fake cluster for its tests
//
// One package is no part, but a whole machine beside this one:
//
//	worker      the state machine of a worker, which uses some of the parts
package node

import (
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/notice"
	"hb/core/consensus/placement"
	"hb/core/consensus/replog"
	"hb/core/links/clocks"
	"hb/core/machinekit/mark"
	"hb/core/membership"
	"hb/core/membership/detect/kinds"
	"hb/core/membership/discover"
	"hb/core/membership/member"
	"hb/core/membership/spread"
	"hb/core/node/admission"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/fitness"
	"hb/core/node/keys"
	"hb/core/node/lifecycle"
	"hb/core/node/locks"
	"hb/core/node/part"
	"hb/core/node/paths"
	"hb/core/node/presence"
	"hb/core/node/probe"
	"hb/core/node/replicas"
	"hb/core/node/requests"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/turns"
	"hb/core/node/values"
	"hb/core/node/warnings"
	"hb/core/node/work"
	"hb/core/node/workers"
	"hb/core/wire"
)

// A Node is one node of a cluster as a state machine. It is not safe for concurrent use.
type Node struct {
	opts    Options
	now     core.Instant
	clock   time.Duration // Unix time minus Instant
	effects []Effect      // of the current step
	self    self
	tags    tags
	waking  waking
	stopped bool

	// Who is there.
	membership  *membership.Machine
	memberships part.Stepper[membership.Event, membership.Effect]
	discovery   *discover.Machine
	discovers   part.Stepper[discover.Event, discover.Effect]
	joining     joining
	agreement   agreement
	unmet       map[core.NodeID]*unmet
	peers       map[core.NodeID]cluster.Peer
	refusals    refusals

	// Who may speak, and on which stream.
	strangers strangers
	questions questions
	packet    wire.Packet // reused for each datagram

	// The log.
	replog     *replog.Log
	replogs    part.Stepper[replog.Event, replog.Effect]
	ledger     *ledger.State
	applying   applying
	snapshots  snapshots
	voters     voterState
	clocks     *clocks.Monitor
	notices    notice.Schedule
	leading    bool           // between Led and Deposed
	following  bool           // the log was told to follow closely
	hint       cluster.Leader // according to heartbeats
	lastLeader cluster.Leader

	// What the parts share.
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline

	keys      *keys.Part
	admission *admission.Part
	probe     *probe.Part
	values    *values.Part
	replicas  *replicas.Part
	locks     *locks.Part
	tasks     *tasks.Part
	work      *work.Part
	workers   *workers.Part
	turns     *turns.Part
	paths     *paths.Part
	presence  *presence.Part
	warnings  *warnings.Part
	fitness   *fitness.Part
	lifecycle *lifecycle.Part
	status    *status.Part
}

// New returns a node with these options and what its disk holds. The node does nothing
// before its first Step.
func New(o Options, from Restored) *Node {
	o = o.withDefaults()
	n := &Node{
		opts:      o,
		unmet:     map[core.NodeID]*unmet{},
		peers:     map[core.NodeID]cluster.Peer{},
		refusals:  refusals{seen: map[core.NodeID]core.Instant{}, asked: map[core.NodeID]core.Instant{}},
		strangers: strangers{complaints: map[complaint]int{}, told: map[core.NodeID]core.Instant{}, doubted: map[core.NodeID]doubtful{}},
		questions: questions{by: map[core.NodeID]netip.AddrPort{}},
		voters:    voterState{byRaft: map[core.RaftID]core.NodeID{}, losing: map[core.NodeID]bool{}, review: core.Never},
	}
	n.self.Self = cluster.Self{
		Instance: from.Instance, Name: o.Name, Addr: o.Addr, Version: o.Version, Features: o.Features,
		Detector: o.Detector, Period: o.Period, Offer: o.Offer,
	}
	n.view, n.out = cluster.View{State: state{n}, Overload: n.opts.Overload}, outlet{n}
	n.clients = requests.New(from.Instance, n.view.Now, func(id uint64, body any, last bool) { n.put(Reply{ID: id, Body: body, Last: last}) })
	n.commit = commit.New(n.view, n.out, n.clients, commitHost{n}, o.Limits.Commit)
	env := part.Env{View: n.view, Out: n.out, Clients: n.clients, Commit: n.commit}
	// What follows may stop the node, which flushes the log lines of this part.
	n.status = status.New(env, statusHost{n}, status.Options{Events: o.Events, Unconfined: o.Unconfined, Unlimited: o.Unlimited})

	// These draw from one source of randomness, so their order decides what a seed does.
	n.identify(from)
	n.makeMachines(from)
	n.makeParts(env, from)
	n.checkWay()
	n.waking.old = n.wakesElsewhere(from)
	n.keys.Joined(o.Rand)
	return n
}

// identify takes over the identity on the disk, or mints one.
func (n *Node) identify(from Restored) {
	id := from.Identity
	if id == nil {
		id = mint(n.opts.Rand)
		if from.Node != 0 {
			id.Node = uint64(from.Node)
		}
	}
	n.self.ID, n.self.Raft, n.self.ClusterName, n.self.Epoch = core.NodeID(id.Node), core.RaftID(id.Raft), id.ClusterName, core.Epoch(id.Epoch)
	n.restoreTags(id)
	if len(id.Cluster) == len(n.self.Cluster) {
		n.self.Cluster = core.ClusterID(id.Cluster)
		n.self.Joined = !n.self.Cluster.IsZero()
	}
	n.self.journalSince = core.Instance(id.JournalSince)
	if n.self.Joined {
		n.checkDetector(id)
	}
	if n.self.Joined && (from.JournalDamaged != nil || from.JournalTorn) {
		n.self.journalSince = from.Instance
		n.saveIdentity(n.self.Cluster, n.self.ClusterName)
	}
	if n.self.Joined && from.Damaged != nil {
		// What was promised under the old raft ID may be forgotten.
		n.opts.Marks.Hit(mark.NewRaftID)
		n.self.Raft = core.RaftID(nonzero(n.opts.Rand))
		n.saveIdentity(n.self.Cluster, n.self.ClusterName)
		n.log(true, fmt.Sprintf("this node's log is damaged: %v; copying it from the other members, as raft ID %s", from.Damaged, n.self.Raft))
	}
}

// makeMachines makes the machines that the node drives itself.
func (n *Node) makeMachines(from Restored) {
	factory, ok := kinds.Find(n.self.Detector)
	if !ok {
		panic(fmt.Sprintf("node: no detector of kind %q", n.self.Detector))
	}
	mode, ok := spread.ParseMode(n.opts.Spread)
	if !ok {
		panic(fmt.Sprintf("node: no way to spread news by %q", n.opts.Spread))
	}
	n.ledger = ledger.New(n.self.Cluster, n.self.ClusterName)
	var body replog.Body
	if from.Snapshot != nil {
		body = n.takeFirst(from.Snapshot)
	}
	row := member.Row{
		ID: n.self.ID, Name: n.self.Name, Addr: n.self.Addr, Version: n.self.Version, Features: n.self.Features, Tags: n.ownTags(),
		Raft: n.self.Raft, Instance: n.self.Instance, Status: core.Alive,
	}
	n.membership = membership.New(membership.Options{
		Self: row, Cluster: n.self.Tag(), NewDetector: withDeserted(factory, n), Period: n.self.Period, Rand: n.fork(),
		Spread: mode, CanCast: n.opts.Beacons, Departed: n.departed(), Belongs: n.view.Belongs, Overload: n.opts.Overload,
	})
	n.discovery = discover.New(discover.Options{
		ID: n.self.ID, Instance: n.self.Instance, Name: n.self.Name, Version: n.self.Version, Addr: n.self.Addr, Cluster: n.self.Tag(),
		Seeds: n.opts.Seeds, Beacons: n.opts.Beacons, Rand: n.fork(), Overload: n.opts.Overload,
	})
	n.replog = replog.New(replog.Options{
		Self: n.self.Raft, Node: n.self.ID, Rand: n.fork(), Limits: n.opts.Log, Marks: n.opts.Marks, Overload: n.opts.Overload,
		Tickets:  n.clients.Tickets(),
		Annotate: func(moves []placement.Move) []byte { return encodeMoves(n.view, moves) },
	}, replog.Restored{
		Hard: from.Hard, Snapshot: from.Snapshot, Body: body, Entries: from.Entries,
		DoubtTerm: from.DoubtTerm, DoubtIndex: from.DoubtIndex,
	})
	if len(from.Entries) > 0 {
		n.applying.restored = from.Entries[len(from.Entries)-1].GetIndex()
	}
	n.clocks = clocks.New(n.self.ID)
	n.clocks.Resume(lastWall(from, n.ledger.Wall()))
	n.memberships = part.NewStepper(n.membership.Step, n.carryView)
	n.discovers = part.NewStepper(n.discovery.Step, n.carryDiscover)
	n.replogs = part.NewStepper(n.replog.Step, n.carryLog)
}

// makeParts makes the parts that depend on the node's identity.
func (n *Node) makeParts(env part.Env, from Restored) {
	n.paths = paths.New(env, pathsHost{n})
	n.presence = presence.New(env, presenceHost{n})
	n.fitness = fitness.New(env, fitnessHost{n})
	n.warnings = warnings.New(env)
	n.lifecycle = lifecycle.New(env, lifecycleHost{n})
	n.work = work.New(env, workHost{n}, work.Options{
		Slots: n.opts.Slots, Slice: n.opts.Limits.Slice, Boot: n.opts.Boot, Rand: n.fork(), Journal: from.Journal, JournalSince: n.journalTrusted(from),
	})
	n.workers = workers.New(env, workersHost{n})
	n.turns = turns.New(env, turnsHost{n})
	n.tasks = tasks.New(env, tasksHost{n}, n.opts.History)
	n.locks = locks.New(env, locksHost{n}, n.opts.Clock)
	n.values = values.New(env, valuesHost{n})
	n.replicas = replicas.New(env)
	n.keys = keys.New(env, keysHost{n}, n.opts.Vault)
	n.admission = admission.New(env, admissionHost{n}, admission.Options{Notary: n.opts.Notary, CertifiedUntil: n.opts.CertifiedUntil, RenewBefore: n.opts.RenewBefore})
	n.probe = probe.New(env, probeHost{n}, n.opts.Vault != nil)
}

// ID is the node's identity.
func (n *Node) ID() core.NodeID { return n.self.ID }

// Secret returns the plain text of a secret for a task. Only the driver's loop may call it.
func (n *Node) Secret(key string) ([]byte, *core.Fault) { return n.keys.Secret(key) }

// put adds an effect.
func (n *Node) put(f Effect) { n.effects = append(n.effects, f) }

// log adds a line for the operator.
func (n *Node) log(warn bool, text string) { n.put(LogLine{Warn: warn, Text: text}) }
