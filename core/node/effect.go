package node

import (
	"fmt"
	"net/netip"

	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// Effect is anything the node wants done. A driver carries effects out in the
// order given; byte slices belong to the driver from then on.
type Effect interface{ effect() }

type (
	// SendDatagram sends one UDP packet to one address.
	SendDatagram struct {
		To   netip.AddrPort
		Data []byte
		// Plain is what Data says where it is sealed, for those who watch a node
		// from inside its process; nil if it is not.
		Plain []byte
	}

	// SendBeacon sends one packet to the beacon port on every chosen interface,
	// by broadcast and multicast: a beacon, or news of members. Drivers without
	// beacons drop it.
	SendBeacon struct{ Data []byte }

	// SendFrame sends one frame over the stream to an address, in order with
	// the frames before it, or not at all: then StreamLost follows.
	SendFrame struct {
		To   netip.AddrPort
		Data []byte
		// Key is that of whom it is for: nobody else who answers there may get it.
		// Zero: whoever answers.
		Key [32]byte
		// Stranger says that it answers whoever asked, at the address that was
		// named: a driver bounds how many such it serves at a time, may drop it
		// without a word, and need not keep it in order with other frames.
		Stranger bool
		// On is the stream, by Frame.From, on which the question came that this answers: it
		// goes there, or else to the address like any other. Invalid: it answers nothing.
		On netip.AddrPort
		// Via is the member that relays the stream, which has TLS from end to end all
		// the same. Invalid: the frame takes the direct link.
		Via netip.AddrPort
		// Bulk sends the frame on a second connection, so that others do not wait for it. It may
		// then be overtaken, or lost without a StreamLost.
		Bulk bool
		// ID is the same for frames of which only one needs to arrive. The driver drops a copy while
		// another still waits in its queue.
		ID uint64
		// Urgent lets the frame overtake a backlog. It may then arrive twice.
		Urgent bool
		// Yields keeps the frame out of the way of others: if it would make a backlog, it waits on a
		// connection of its own. It may then be overtaken, or lost without a StreamLost.
		Yields bool
		// Withdraws is the ID of a frame that yields and is no longer wanted, or 0. The driver drops it if it still waits.
		Withdraws uint64
		// RenewsLock marks an urgent frame whose successors cannot wait for a new connection.
		RenewsLock bool
		// Bypass lets a copy take a stream that the receiver has dialled, while the usual one is stuck.
		Bypass bool
		// Heartbeat marks a worker's heartbeat that a later one may replace. With Leased, the worker has
		// an attempt that ends unless it soon reaches a leader.
		Heartbeat, Leased bool
	}

	// SetRoute says through which member the driver's own calls to an address go
	// from now on; an invalid Via that they take the direct link.
	SetRoute struct{ To, Via netip.AddrPort }

	// Redial reports that the host at an address answers again. The driver replaces a stream or a
	// dial to it that waits for a retransmission, before it sends further frames there. It does the
	// same for the streams that this host relays, and for those that this node relays to it.
	Redial struct{ To netip.AddrPort }

	// ReturnCall opens a connection to a member that cannot open one, for its call of this number.
	ReturnCall struct {
		To   netip.AddrPort
		Call uint64
	}

	// Bar revokes the certificate of a node that was forgotten: its streams end
	// at once, and none begins any more, until this process ends. A SendFrame to
	// a Stranger reaches it all the same: it is how it is told.
	Bar struct{ Node core.NodeID }

	// Append writes records at the end of the write-ahead log as one frame.
	// Synced{Seq} must follow only when they are on disk. Appends may be
	// grouped under one sync, never reordered.
	Append struct {
		Seq     uint64
		Records []*wire.Record
	}

	// SaveSnapshot writes a snapshot of the log's meaning up to Index, then
	// drops the log before Keep. Replace says that the snapshot came from a
	// peer and supersedes the log as it stands.
	SaveSnapshot struct {
		Index, Term uint64
		Meta        []byte // marshalled raftpb.SnapshotMetadata
		// Either Ledger, this node's own, which the driver encodes and writes
		// beside the node and its log, because that takes long; or Body, a
		// marshalled wire.Ledger that came from a peer.
		Ledger  *ledger.Version
		Body    []byte
		Keep    uint64
		Replace bool
	}

	// DecodeSnapshot reads what came from a peer, beside the node, because that
	// takes long.
	DecodeSnapshot struct {
		Index, Term uint64
		Body        []byte
	}

	// SaveIdentity writes the identity file once the cluster is known.
	SaveIdentity struct{ Identity *wire.Identity }

	// SaveCertificate keeps the node's next certificate (DER), and shows it to
	// others from now on.
	SaveCertificate struct{ Certificate []byte }

	// SetAside moves what the data directory holds out of the way, because the
	// node has left its cluster: a later start begins anew. Nothing is deleted.
	SetAside struct{}

	// Journal writes records at the end of the runner's journal.
	Journal runner.Journal

	// StartAttempt starts an attempt of a task; see runner.Start.
	StartAttempt runner.Start

	// RunnerOrder is for the runner process; see runner.Order. The first Step gives
	// an Adopt, and so does each Orphaned.
	RunnerOrder runner.Order

	// FetchFiles wants the files of a task on this machine's disk; see runner.Fetch.
	FetchFiles runner.Fetch

	// SendResults hands the results of an attempt over to the members; see runner.SendResults.
	SendResults runner.SendResults

	// AbortResults gives that up. The results then count as being only on this machine.
	AbortResults runner.AbortResults

	// ReadCopy reads a spool from the copies that members hold. The answer is a RunnerAnswer, as
	// if the runner process had read it.
	ReadCopy struct{ Read *wire.RunnerRead }

	// ResolveSeeds asks for a Seeds event.
	ResolveSeeds struct{}

	// Reply answers a client. Body is one of the answers named with each
	// Request, or a *core.Fault. Last ends the request.
	Reply struct {
		ID   uint64
		Body any
		Last bool
	}

	// LogLine is a line for the operator. Warn marks what needs a look.
	LogLine struct {
		Warn bool
		Text string
	}

	// Stop ends the process: in order (nil), or because it cannot go on.
	Stop struct{ Fault *core.Fault }
)

func (SendDatagram) effect()    {}
func (SendBeacon) effect()      {}
func (SendFrame) effect()       {}
func (Redial) effect()          {}
func (ReturnCall) effect()      {}
func (SetRoute) effect()        {}
func (Bar) effect()             {}
func (Append) effect()          {}
func (FetchFiles) effect()      {}
func (SendResults) effect()     {}
func (AbortResults) effect()    {}
func (ReadCopy) effect()        {}
func (SaveSnapshot) effect()    {}
func (DecodeSnapshot) effect()  {}
func (SaveIdentity) effect()    {}
func (SaveCertificate) effect() {}
func (SetAside) effect()        {}
func (Journal) effect()         {}
func (StartAttempt) effect()    {}
func (RunnerOrder) effect()     {}
func (ResolveSeeds) effect()    {}
func (Reply) effect()           {}
func (LogLine) effect()         {}
func (Stop) effect()            {}

// A Record is one event for hb events.
type Record = events.Record

// StartOf returns the start of a node that a cursor is of.
func StartOf(cursor uint64) core.Instance { return core.Instance(cursor >> events.InstanceBits) }

// ForDriver returns the Effect that stands for one of a runner that only a driver can carry out.
func ForDriver(f runner.Effect) Effect {
	switch f := f.(type) {
	case runner.Journal:
		return Journal(f)
	case runner.Start:
		return StartAttempt(f)
	case runner.Order:
		return RunnerOrder(f)
	case runner.Fetch:
		return FetchFiles(f)
	case runner.SendResults:
		return SendResults(f)
	case runner.AbortResults:
		return AbortResults(f)
	}
	panic(fmt.Sprintf("node: no driver carries out %T", f))
}
