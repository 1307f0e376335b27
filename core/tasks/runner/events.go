package runner

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

// Event is what the node tells the machine.
type Event interface{ event() }

type (
	// Tick says only that time has passed; due at Next. The first one after
	// New brings out what the journal left to do.
	Tick struct{}

	// Granted says that the leader grants this node an attempt.
	Granted struct {
		Grant *wire.Grant
		// Uptime is for how long this run of the node has lasted.
		Uptime time.Duration
	}

	// Killed says that the leader wants an attempt ended.
	Killed struct{ Kill *wire.Kill }

	// Journaled says that every Journal up to Seq is on disk.
	Journaled struct{ Seq uint64 }

	// Answer is what the runner process says.
	Answer struct{ Body wire.RunnerAnswer }

	// Orphaned says that the process that runs the attempts is gone, and
	// another has begun, which knows none of them.
	Orphaned struct{}

	// Stopping says that this machine's part in the cluster is over.
	Stopping struct{}

	// Ignored says that the node has ignored a grant.
	Ignored struct{}

	// Parting says that this run of the node ends, and another will follow.
	Parting struct{}

	// Resumed says that the node stood still for so long that its grants may have been closed.
	Resumed struct{}

	// Leased answers AskLease: these attempts may run for core.Lease from the
	// moment of the question.
	Leased struct {
		ID     uint64
		Fences []core.Fence
	}

	// Acked says that the end of an attempt is in the log, or superseded, or
	// that the log no longer knows the task: nobody needs the report any more.
	Acked struct{ Fence core.Fence }

	// NewLeader says that somebody else leads now, who knows nothing yet of
	// what this runner holds.
	NewLeader struct{}

	// Fetched says that what an attempt brings along is on this machine's disk; or why
	// not, and then Lost that no member has it any more, or NoRoom that the disk is too full.
	Fetched struct {
		Fence  core.Fence
		Why    string
		Lost   bool
		NoRoom bool
		// Awaits lists the members that are down, if no other member has the files.
		Awaits []core.NodeID
		// NoInputs and Detail are as in wire.Result, if the files are lost.
		NoInputs bool
		Detail   string
	}

	// DiskMeasured says how many bytes the disk has for the files of all attempts; see wire.DiskRoom.
	DiskMeasured struct{ Bytes, Removed uint64 }

	// ResultsSent answers SendResults: so many members have the results, or why none has.
	ResultsSent struct {
		Fence  core.Fence
		Copies uint32
		Why    string
	}

	// Resized says that another number of tasks may run at once from now on, and that
	// this node has something else that they can need. What runs beyond that is not ended.
	Resized struct {
		Slots int
		Has   []*wire.Amount
	}
)

func (Tick) event()      {}
func (Granted) event()   {}
func (Killed) event()    {}
func (Journaled) event() {}
func (Answer) event()    {}
func (Orphaned) event()  {}
func (Stopping) event()  {}
func (Ignored) event()   {}
func (Parting) event()   {}
func (Resumed) event()   {}
func (Leased) event()    {}
func (Acked) event()     {}
func (NewLeader) event() {}
func (Resized) event()   {}
func (Fetched) event()   {}

func (ResultsSent) event()  {}
func (DiskMeasured) event() {}

// Effect is what the machine wants done.
type Effect interface{ effect() }

type (
	// Journal writes records, together, at the end of the runner's journal.
	// Journaled with the same Seq must follow only when they are on disk.
	Journal struct {
		Seq     uint64
		Records []*wire.Record
	}

	// Start asks the driver to start an attempt. The driver decides the command and the user, and
	// sends the runner process a wire.RunnerExec.
	Start struct {
		Grant *wire.Grant
		// Until is when the attempt's lease ends, or 0 if it needs none.
		Until core.Instant
		// StartBy, unless it is 0, is the last moment at which the attempt may start.
		StartBy core.Instant
		// Abreast, unless it is 0, lets the attempt wait in the runner process until fewer run.
		Abreast uint32
		// Env replaces variables of the task.
		Env []string
	}

	// Order is any other order for the runner process.
	Order struct{ Body wire.RunnerOrder }

	// Fetch wants what a grant's task brings along (Spec.files and input) on this machine's
	// disk. Fetched follows.
	Fetch struct {
		Grant *wire.Grant
		// NoWait tells the driver to report a full disk at once, instead of waiting for room.
		NoWait bool
		// Slots is how many attempts run at once. It is 0 if this one needs no slot.
		Slots int
	}

	// SendResults wants the output of an attempt, and the files that the grant's Spec.fetch
	// names, handed over to the members. ResultsSent follows, unless AbortResults comes first.
	SendResults struct{ Grant *wire.Grant }

	// AbortResults gives up a SendResults.
	AbortResults struct{ Fence core.Fence }

	// AskLease asks whoever leads whether these exclusive attempts may run.
	AskLease struct {
		ID     uint64
		Fences []core.Fence
	}

	// Report tells whoever leads how an attempt ended.
	Report struct{ Done *wire.Done }

	// Refuse tells whoever leads that an attempt is not here, was never
	// started here as far as the leader's ledger can still care, and never
	// will be.
	Refuse struct{ Refused *wire.Refused }

	// Held tells whoever leads which attempts this runner has and has not
	// ended, which of these it would give back, for they have not started as far
	// as it knows, and which run; sorted; soft state.
	Held struct {
		Fences, Waiting []core.Fence
		Begun           []Begun
		// Sending are those of Fences whose results are being handed over. Ended are the other
		// attempts, whose ends are being reported.
		Sending, Ended []core.Fence
		// ShortOfMemory are those of Fences for which the machine has too little memory left.
		ShortOfMemory []core.Fence
		// Memory is nil unless the memory was measured lately.
		Memory *wire.MemoryRoom
		// Disk is nil until the disk was measured.
		Disk *wire.DiskRoom
		// Failed are those of Sending that have not succeeded.
		Failed []core.Fence
		// Stopping says that the runner takes no more grants.
		Stopping bool
	}

	// Note is a line for the operator. Warn marks what needs a look.
	Note struct {
		Warn bool
		Text string
	}
)

func (Journal) effect()  {}
func (Start) effect()    {}
func (Order) effect()    {}
func (Fetch) effect()    {}
func (AskLease) effect() {}
func (Report) effect()   {}
func (Refuse) effect()   {}
func (Held) effect()     {}
func (Note) effect()     {}

func (SendResults) effect()  {}
func (AbortResults) effect() {}
