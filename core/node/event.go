package node

import (
	"net/netip"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// Event is anything a driver tells the node. Each is a value of this package;
// a driver hands them to Step one at a time, with the time at which they are
// handed over.
type Event interface{ event() }

type (
	// Tick says only that time has passed; a driver sends one at Next.
	Tick struct{}

	// Datagram is one received UDP packet. Beacon tells the port it came in on.
	Datagram struct {
		From   netip.AddrPort
		Data   []byte
		Beacon bool
		// Arrived is when the driver read it, or 0 if its wait is no sign of overload.
		Arrived core.Instant
	}

	// Frame is one whole frame of a stream (a marshalled wire.Envelope).
	Frame struct {
		From netip.AddrPort
		// Peer is whose stream it is, as the other side's certificate says; 0
		// where there are none (Options.Plain). Key is that of the certificate.
		Peer core.NodeID
		Key  [32]byte
		Data []byte
	}

	// Knocked says that a node tried to open a stream that a Bar keeps out.
	Knocked struct{ Peer core.NodeID }

	// StreamLost says that frames sent to an address may be lost, and whether
	// the peer's host actively refused or reset the connection.
	StreamLost struct {
		To      netip.AddrPort
		Refused bool
		Via     netip.AddrPort // as in SendFrame
	}

	// Stalled says that the host at an address does not acknowledge what was sent
	// on the stream to it. The stream is not given up yet.
	Stalled struct{ To, Via netip.AddrPort }

	// Backlogged says that frames wait in this node's own queue, and that the queue advances. They are for
	// the member at the address To, or for a Worker. Only frames with an ID count. The driver repeats it as it sends more.
	Backlogged struct {
		To     netip.AddrPort
		Worker core.NodeID
	}

	// Calling says that the driver opens a call to an address, so the path there matters.
	Calling struct{ To netip.AddrPort }

	// Dialled says that the host at an address has accepted a connection for frames.
	Dialled struct{ To netip.AddrPort }

	// Undialled says that no connection to an address can be made, or not soon, while there is
	// something to say to a member there: frames or, unless it is 0, a call of this number.
	Undialled struct {
		To   netip.AddrPort
		Call uint64
	}

	// Unreachable says that a datagram to an address came back refused (ICMP).
	Unreachable struct{ To netip.AddrPort }

	// Synced says that every Append up to Seq is on disk.
	Synced struct{ Seq uint64 }

	// Journaled says that every Journal up to Seq is on disk.
	Journaled struct{ Seq uint64 }

	// SnapshotSaved says that a SaveSnapshot is on disk. The driver does not touch
	// its Ledger any more.
	SnapshotSaved struct{ Index uint64 }

	// SnapshotDecoded answers DecodeSnapshot; DecodeSnapshot.Decode makes it.
	SnapshotDecoded struct {
		Index, Term uint64
		Ledger      *ledger.State
		Version     *ledger.Version // of Ledger, encoded
		Err         error
	}

	// IdentitySaved says that SaveIdentity is on disk.
	IdentitySaved struct{}

	// DiskFailed ends the node: its own disk does not keep what it is given.
	DiskFailed struct{ Err error }

	// Clock tells the wall clock: Unix time minus the Instant of Step.
	Clock struct{ Offset time.Duration }

	// Measured brings a fresh sample of this machine's load. Waiting is how many times longer
	// this process has lately waited for a processor than it has run.
	Measured struct {
		Load    core.Load
		Waiting int
	}

	// Seeds brings the addresses that the configured seeds resolve to now.
	Seeds struct{ Addrs []netip.AddrPort }

	// Asked is a local client's request; every one is answered by at least one
	// Reply with the same ID, the last of them marked so.
	Asked struct {
		ID   uint64
		User string // who asks, as this machine calls him; empty: that is not known, or nothing
		Body Request
	}

	// Gone says that the client of a request does not wait any more.
	Gone struct{ ID uint64 }

	// Taken says that the client of a FollowOutput or a paced FollowLog has read replies of that Weight.
	Taken struct {
		ID     uint64
		Weight int
	}

	// RunnerAnswer is what the runner process says.
	RunnerAnswer runner.Answer

	// DiskMeasured brings a measurement of the room for the files of tasks.
	DiskMeasured runner.DiskMeasured

	// FilesFetched answers FetchFiles.
	FilesFetched runner.Fetched

	// ResultsSent answers SendResults.
	ResultsSent runner.ResultsSent

	// Orphaned says that the process that runs the tasks is gone.
	Orphaned struct{}

	// Shutdown asks for an orderly end (SIGTERM): leadership handed over, disk
	// flushed, membership kept. Stop follows. Tasks are ended, unless it is only
	// a restart: then the others are told to wait for it.
	Shutdown struct{ Restart bool }

	// Closing says that a Shutdown will follow after some work of the driver. The member offers no
	// slots from now on, because it would have to interrupt the tasks that it got.
	Closing struct{}

	// Reconfigured says that the node's options are others from now on: how many
	// tasks run here at once, and what it runs.
	Reconfigured struct {
		Slots int
		Offer *wire.Offer
	}
)

func (Tick) event()            {}
func (Datagram) event()        {}
func (Frame) event()           {}
func (Knocked) event()         {}
func (StreamLost) event()      {}
func (Stalled) event()         {}
func (Backlogged) event()      {}
func (Calling) event()         {}
func (Dialled) event()         {}
func (Undialled) event()       {}
func (Unreachable) event()     {}
func (Synced) event()          {}
func (Journaled) event()       {}
func (SnapshotSaved) event()   {}
func (SnapshotDecoded) event() {}
func (IdentitySaved) event()   {}
func (DiskFailed) event()      {}
func (Clock) event()           {}
func (Measured) event()        {}
func (Seeds) event()           {}
func (Asked) event()           {}
func (Gone) event()            {}
func (RunnerAnswer) event()    {}
func (Taken) event()           {}
func (DiskMeasured) event()    {}
func (FilesFetched) event()    {}
func (ResultsSent) event()     {}
func (Orphaned) event()        {}
func (Closing) event()         {}
func (Shutdown) event()        {}
func (Reconfigured) event()    {}

// Unfit says why this machine cannot begin tasks for now, as seen from outside the node;
// an empty Why that it can.
type Unfit struct{ Why string }

func (Unfit) event() {}

// Warned brings all warnings that the driver has found on this machine, for the other members to see.
type Warned struct{ List []*wire.Warning }

func (Warned) event() {}
