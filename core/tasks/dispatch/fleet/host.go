package fleet

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch/task"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// A Host is a member or a worker.
type Host struct {
	// These come from the directory.
	ID       core.NodeID
	Name     string
	Instance core.Instance
	State    string
	Row      *wire.Agreed
	Pool     *Pool

	// Arrived is when this leader saw its state or its instance change, and Gone when it stopped being up.
	Arrived, Gone core.Instant
	// Steady is when it no longer counts as flapping.
	Steady core.Instant
	// Load is its last report. Known says that it has sent one since its start.
	Load  core.Load
	Known bool
	Speed *estimate.Member
	// RunnerReported says that the host's runner has sent this leader its list of attempts.
	RunnerReported bool

	// Each of these three keeps new work from a host that is up. Suspected says that it does not
	// answer, and Impaired is the reason from core/links/health. Package grants sets Returning until it
	// knows which attempts the host continues.
	Suspected bool
	Impaired  string
	Returning bool
	// Unfit says that it is up but takes no tasks, since UnfitSince.
	Unfit      bool
	UnfitSince core.Instant

	// Runs holds its open grants that take slots, in the order in which they were made.
	Runs []*Run
	// Plans holds the assignments to it that have not been applied yet.
	Plans []*Plan

	fleet   *Fleet
	busy    int // its own slots that Runs and Plans take
	wide    int // the slots that Runs and Plans take beyond one each
	sending int // its open grants that are not in Runs
	memory  memoryReport
	disk    disk
	cache   cache
}

// IsUp reports whether the log has the host as up.
func (h *Host) IsUp() bool { return h.State == directory.Up }

// IsDown reports whether the log has the host as down.
func (h *Host) IsDown() bool { return h.State == directory.Down }

// Slots returns how many tasks the host may run at once.
func (h *Host) Slots() int {
	if !h.Known {
		return 1
	}
	return min(core.MaxSlots, int(h.Load.Slots))
}

// Busy returns how many of the host's slots are granted or planned.
func (h *Host) Busy() int { return h.busy }

// HasWideTasks reports whether a task takes several of the host's slots.
func (h *Host) HasWideTasks() bool { return h.wide > 0 }

// Usable reports whether the host gets tasks when it has room.
func (h *Host) Usable() bool {
	isHeldBack := h.Suspected || h.Impaired != "" || h.Returning
	return h.IsUp() && !isHeldBack && h.Slots() > 0
}

// Ready reports whether the host is usable, and has a free slot.
func (h *Host) Ready() bool { return h.busy < h.Slots() && h.Usable() }

// NeedOf returns what a task needs on this host, whose definition of a named task may add to it.
func (h *Host) NeedOf(spec *wire.Spec) []*wire.Amount { return ledger.NeedOn(spec, h.Row.Offer) }

// Offered returns how much of a resource the host offers.
func (h *Host) Offered(name string) uint64 { return task.AmountOf(h.Row.Offer.GetHas(), name) }

// Width returns how many slots a task takes: as many as its processors are worth, and at least one.
func (h *Host) Width(need []*wire.Amount) int {
	cpus := task.AmountOf(need, wire.Processors)
	if cpus == 0 {
		return 1
	}
	has := max(1, h.Offered(wire.Processors))
	return max(1, min(h.Slots(), int((cpus*uint64(h.Slots())+has-1)/has)))
}

// Suspect keeps new work from the host until it answers again.
func (h *Host) Suspect() { h.Suspected = true }

// Answered records a sign of life.
func (h *Host) Answered() { h.Suspected = h.fleet.Restarted(h) }

// Impair keeps new work from the host for a reason. An empty reason ends that.
func (h *Host) Impair(now core.Instant, why string) {
	h.Impaired = why
	h.noteFitness(now)
}

// ReportLoad records a load report.
func (h *Host) ReportLoad(now core.Instant, load core.Load) {
	h.Load = load
	h.Known = true
	if now >= h.memory.expires {
		h.memory = memoryReport{}
	}
	h.noteFitness(now)
	h.Speed.Report(now, load)
	h.beginRuns(now)
}

func (h *Host) noteFitness(now core.Instant) {
	unfit := h.IsUp() && (h.Slots() == 0 || h.Impaired != "")
	if unfit && !h.Unfit {
		h.UnfitSince = now
	}
	h.Unfit = unfit
}
