package lock

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/locktable"
	"hb/core/machinekit/ticket"
	"hb/core/wire"
)

const (
	// strayAfter is how long a session of this node may be without a client: the
	// client may be there, and trust in a lease that an earlier run of this node
	// told it of.
	strayAfter = core.Lease
	// endAgain is when the end of a session is proposed anew: the log did not
	// take it.
	endAgain = 5 * time.Second
	// requestPoll is how often the leader retries an expiry that an unapplied request delays.
	requestPoll = 250 * time.Millisecond
	// keepRelease is how long a release that got no answer is remembered. No queue holds one for so long.
	keepRelease = 10 * time.Minute
)

// Reserved is how the names of hb's own locks begin, and no user's. LeaderName is
// that of the lock which those share who run something only while their node
// leads.
const (
	Reserved   = "hb:"
	LeaderName = Reserved + "leader"
)

// Session names a client's wish.
type Session = locktable.SessionID

// Options is what the machine is told of itself.
type Options struct {
	Self core.NodeID
	// Ledger gives the ledger as it is now; its answer may change between steps.
	Ledger func() *ledger.State
	// Tickets numbers the requests for leases. If it is nil, they count from 1.
	Tickets *ticket.Source
	// Requested reports whether this leader has accepted a request for a session, and not yet applied it.
	Requested func(Session) bool
}

// Event is what the node tells the machine.
type Event interface{ event() }

type (
	// Tick says only that time has passed; due at Next.
	Tick struct{}

	// Led says that this node leads now, and that its ledger includes everything
	// committed before its term.
	Led struct {
		// No earlier leader has given a lease that counts from later than Since to
		// a holder that got its lock at or before the index Inherited.
		Since     core.Instant
		Inherited uint64
	}

	// Resend reports a new leader or a new path to it, so that the last questions may be lost.
	Resend struct{}

	// Deposed says that it leads no more.
	Deposed struct{}

	// Changed reports that Sessions have begun, ended or got their lock. Without any, every
	// lock of the ledger may have changed.
	Changed struct{ Sessions []Session }

	// Began reports that the command at Fence has created a session. Changed follows.
	Began struct {
		Session Session
		Fence   core.Fence
	}

	// Open is a client that wants a lock, or comes back to its session. With
	// Leader it wants to run while this node leads, and Name is not looked at.
	Open struct {
		Client  uint64
		Session Session
		Name    string
		Wait    bool
		Leader  bool
		Lease   time.Duration // 0: core.Lease
		Remote  bool          // the client must renew, and may outlive its connection
		Confirm bool          // the client must renew once, within a lease of the grant
		Service *wire.LockService
		Prefer  string // see Machine.Preferred

		// Process describes the client for the list of locks. It may be nil.
		Process *wire.LockClient

		// OwnersOnly is as in wire.LockSession.
		OwnersOnly bool
	}

	// Heard says that a client has renewed, and whether it is ready to take over.
	Heard struct {
		Session Session
		Ready   bool
	}

	// Close says that a client has gone away.
	Close struct{ Client uint64 }

	// Ended says that a client has let go of its session by itself.
	Ended struct{ Session Session }

	// Released says that the ledger has applied an End.
	Released struct{ Session Session }

	// Answered is what became of an Acquire: its place in the log, or why it is
	// not there.
	Answered struct {
		Session Session
		Fence   core.Fence
		Fault   *core.Fault
	}

	// Leased says which sessions the leader has renewed after question ID, and
	// their fences in its ledger.
	Leased struct {
		ID       uint64
		Sessions [][]byte
		Fences   []uint64
	}
)

func (Tick) event()     {}
func (Led) event()      {}
func (Resend) event()   {}
func (Deposed) event()  {}
func (Changed) event()  {}
func (Began) event()    {}
func (Open) event()     {}
func (Heard) event()    {}
func (Close) event()    {}
func (Ended) event()    {}
func (Released) event() {}
func (Answered) event() {}
func (Leased) event()   {}

// Effect is what the machine wants done.
type Effect interface{ effect() }

type (
	// Acquire is to be put in the log; Answered follows.
	Acquire struct {
		Client  uint64
		Session Session
		Command *wire.Command
	}

	// End is to be put in the log; Released follows if that succeeds.
	End struct{ Command *wire.Command }

	// Verdict is a decision of this leader, which it may put in the log only during its current term.
	Verdict struct{ Command *wire.Command }

	// AskLease asks the leader to renew. Ready are those of the sessions that could take over.
	AskLease struct {
		ID              uint64
		Sessions, Ready [][]byte
	}

	// Held tells a client that it has its lock until an instant, under a fence.
	Held struct {
		Client  uint64
		Session Session
		Fence   core.Fence
		Until   core.Instant
		Confirm bool // the lease is not extended until the client has renewed
	}

	// Waiting tells a client, once, that others are before it.
	Waiting struct{ Client uint64 }

	// Lost tells a client that it has its lock no more, or never had it. It is
	// the last that it is told.
	Lost struct {
		Client uint64
		Fault  *core.Fault
	}
)

func (Acquire) effect()  {}
func (End) effect()      {}
func (Verdict) effect()  {}
func (AskLease) effect() {}
func (Held) effect()     {}
func (Waiting) effect()  {}
func (Lost) effect()     {}

// Machine is both ends of the leases of a node.
//
// A step reviews only the sessions that its event concerns. All of them are reviewed when a
// deadline has come, which sessions share: they are renewed together.
type Machine struct {
	opt      Options
	clients  []*client // in order of coming
	sessions map[Session]*client
	untold   int // how many clients have not got their lock yet
	leases   core.LeaseQuestions
	strays   map[Session]core.Instant // sessions of this node without a client, since when
	releases map[Session]core.Instant // that this node has proposed, and that may still be committed
	keeper   keeper
	leading  bool
	restored bool         // the ledger's OldLeasesMayLast, at the last step
	started  core.Instant // of the first Step
	next     core.Instant // no deadline is earlier

	// Of the current step:
	touched []Session
	ask     AskLease
	out     []Effect
}

// New makes a machine without clients that does not lead.
func New(opt Options) *Machine {
	opt.Tickets = cmp.Or(opt.Tickets, new(ticket.Source))
	return &Machine{
		opt: opt, sessions: map[Session]*client{}, leases: core.NewLeaseQuestions(opt.Tickets.Next), strays: map[Session]core.Instant{}, next: core.Never,
		releases: map[Session]core.Instant{},
	}
}

// Step takes an event and gives what is to be done. The slice is valid until the
// next Step.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	m.out, m.touched, m.ask = m.out[:0], m.touched[:0], AskLease{}
	if m.started == 0 {
		m.started, m.next = now, now
	}
	switch ev := ev.(type) {
	case Led:
		m.leading, m.keeper, m.next = true, newKeeper(ev), now
		m.leadersBegin(now)
	case Resend:
		m.renewAll(now)
	case Deposed:
		m.leading, m.keeper = false, keeper{}
		m.leadersLose(now)
	case Changed:
		if m.touched = append(m.touched, ev.Sessions...); len(ev.Sessions) == 0 {
			m.next = now
		}
	case Began:
		delete(m.keeper.leases, ev.Session) // an earlier session of that ID may have ended in the same entry
		if c := m.sessions[ev.Session]; c != nil {
			c.began = ev.Fence
		}
	case Open:
		m.open(now, ev)
	case Close:
		m.close(now, ev.Client)
	case Heard:
		m.heard(now, ev)
	case Ended:
		m.ended(ev.Session)
	case Released:
		delete(m.releases, ev.Session)
	case Answered:
		m.answered(now, ev)
	case Leased:
		m.leased(ev)
	}
	if restored := m.opt.Ledger().Locks().OldLeasesMayLast(); now >= m.next || restored != m.restored {
		m.restored = restored
		m.reviewAll(now)
	} else {
		for _, id := range m.touched {
			m.review(now, id)
		}
	}
	if len(m.ask.Sessions) > 0 {
		m.ask.ID = m.leases.Ask(now)
		m.put(m.ask)
	}
	return m.out
}

// review compares what the machine knows of a session with the ledger and the time.
func (m *Machine) review(now core.Instant, id Session) {
	l, x, _ := m.opt.Ledger().Locks().Session(id)
	if c := m.sessions[id]; c != nil {
		m.look(now, c, x)
	}
	if x != nil && core.NodeID(x.Node) == m.opt.Self && m.sessions[id] == nil && l.Name != locktable.RestoreLock {
		m.endStray(now, id)
	} else {
		delete(m.strays, id)
	}
	if m.leading {
		m.endSilent(now, id, x)
	}
}

// reviewAll reviews every session, and finds the next deadline.
func (m *Machine) reviewAll(now core.Instant) {
	m.next = core.Never
	m.keeper.interval = 0
	state := m.opt.Ledger()
	for _, c := range slices.Clone(m.clients) {
		m.review(now, c.session)
	}
	for _, l := range state.Locks().All() {
		for _, x := range l.Sessions {
			if id := Session(x.Session); m.sessions[id] == nil && (m.leading || core.NodeID(x.Node) == m.opt.Self) {
				m.review(now, id)
			}
		}
	}
	maps.DeleteFunc(m.strays, func(id Session, _ core.Instant) bool {
		_, x, _ := state.Locks().Session(id)
		return core.NodeID(x.GetNode()) != m.opt.Self
	})
	if m.leading {
		maps.DeleteFunc(m.keeper.leases, func(id Session, _ keptLease) bool {
			_, _, known := state.Locks().Session(id)
			return !known
		})
		m.keepReadiness(now)
	}
}

// wake asks for a review of all sessions at an instant, or earlier.
func (m *Machine) wake(at core.Instant) { m.next = core.Earlier(m.next, at) }

// Next is when the machine wants a Tick at the latest.
func (m *Machine) Next() core.Instant { return m.next }

// Waits says whether any client waits for what the log says of its lock.
func (m *Machine) Waits() bool { return m.untold > 0 }

func (m *Machine) put(f Effect) { m.out = append(m.out, f) }

// Release is the command that ends a session behind a node.
func Release(id Session, node core.NodeID) *wire.Command {
	return &wire.Command{Body: &wire.Command_ReleaseLock{ReleaseLock: &wire.ReleaseLock{Session: id[:], Node: uint64(node)}}}
}
