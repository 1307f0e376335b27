package dispatch

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/grants"
	"hb/core/wire"
)

// Event is what the node tells the machine.
type Event interface{ event() }

type (
	// Tick says only that time has passed; due at Next.
	Tick struct{}

	// Led says that this node leads now, and that its ledger includes
	// everything committed before its term. It may be repeated: the machine
	// then builds its state anew.
	Led struct{}

	// Deposed says that this node leads no more.
	Deposed struct{}

	// Applied says what the entry that the ledger has just applied came to.
	Applied struct{ Outcomes []ledger.Outcome }

	// Heard brings a member's load report. Known is false when the member
	// answered without one.
	Heard struct {
		Node  core.NodeID
		Load  core.Load
		Known bool
	}

	// Held brings a runner's list of the attempts that it has taken and not ended.
	Held grants.Report

	// Refused says that a runner does not have an attempt, never started it
	// and never will.
	Refused struct {
		Node   core.NodeID
		Task   core.TaskID
		Fence  core.Fence
		Reason string
		// NoRoom says that the attempt's files do not fit on the runner's disk.
		NoRoom bool
		// Awaits lists the members that the runner takes to be down, if no other member has those files.
		Awaits []core.NodeID
	}

	// Dropped says that the log did not take these proposals.
	Dropped struct{ Commands []*wire.Command }

	// Lost says that this node doubts that the member is there: it gets no new
	// work until it is Heard again. Its tasks are taken back only once the log
	// agrees that it is down.
	Lost struct{ Node core.NodeID }

	// Backlogged says that frames for a host wait in this node's own queue, and that the queue advances.
	Backlogged struct{ Node core.NodeID }

	// Impaired says why a member that is up gets no new work (core/links/health); an
	// empty Why that it does again.
	Impaired struct {
		Node core.NodeID
		Why  string
	}
)

func (Tick) event()       {}
func (Led) event()        {}
func (Deposed) event()    {}
func (Applied) event()    {}
func (Heard) event()      {}
func (Held) event()       {}
func (Refused) event()    {}
func (Dropped) event()    {}
func (Lost) event()       {}
func (Impaired) event()   {}
func (Backlogged) event() {}

// Effect is what the machine wants done: a Propose, a Grant, a Kill or a Start.
type Effect = grants.Effect

type (
	// Propose puts a command into the log. All of one step belong into one entry where they fit.
	Propose = grants.Propose
	// Grant tells a runner to run an attempt.
	Grant = grants.Send
	// Kill tells a runner to end an attempt.
	Kill = grants.Kill
	// Start reports that a member did not start an attempt in time, or, with OK, that it has started one since.
	Start = grants.Start
)
