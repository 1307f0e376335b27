// Package fleet is the leader's picture of the machines: whether each can take tasks, what runs and is
// planned there, how much room that leaves, and when there should be more. It decides nothing.
//
// Free slots are counted, not guessed. They are the slots that a machine has reported, less its open
// grants in the ledger (Run), less the assignments that are on their way through the log (Plan). A load
// report is always stale, but counted this way it causes no herd, because every choice made since is
// known exactly. A machine that has not reported since its start counts as having one slot.
//
// Other packages read the fields of Host, Run and Plan. They change only those whose comments say so.
package fleet

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// Options configures a Fleet. The fields are as in dispatch.Options.
type Options struct {
	Self      core.NodeID
	Ledger    func() *ledger.State
	Wall      func() int64
	Restarted func(core.NodeID) bool
}

// A Fleet holds all members and workers that one leader knows.
type Fleet struct {
	// Model estimates the lengths of tasks.
	Model *estimate.Model
	// Led is when this node took the lead.
	Led core.Instant

	opt   Options
	hosts []*Host // sorted by ID
	byID  map[core.NodeID]*Host
	pools []*Pool
	plans map[core.TaskID]*Plan

	firstRuns map[estimate.Key]*Run // an early one of the runs with each key
	allSteady core.Instant          // the latest Host.Steady

	largest map[resource]uint64 // caches the most that a host has of each resource; nil if outdated
	cached  []*Host             // whose estimates are cached
}

// New returns a fleet without hosts, for a node that takes the lead now.
func New(now core.Instant, opt Options) *Fleet {
	return &Fleet{
		Model:     &estimate.Model{},
		Led:       now,
		opt:       opt,
		byID:      map[core.NodeID]*Host{},
		plans:     map[core.TaskID]*Plan{},
		firstRuns: map[estimate.Key]*Run{},
	}
}

// AddAll adds the machines that the ledger lists.
func (f *Fleet) AddAll(now core.Instant) {
	for _, row := range f.opt.Ledger().Directory().All() {
		h := f.setRow(now, row)
		h.Arrived = now
		if directory.IsWorker(row) { // no grant could reach it before it has found this leader
			h.Suspected = true
		}
	}
}

// Hosts returns all hosts, sorted by ID.
func (f *Fleet) Hosts() []*Host { return f.hosts }

// Host returns the host with an ID, or nil.
func (f *Fleet) Host(id core.NodeID) *Host { return f.byID[id] }

// Named returns the host that --on means, or nil. A host that is up goes before others of its name.
func (f *Fleet) Named(on string) *Host {
	if on == ledger.OnLeader {
		return f.byID[f.opt.Self]
	}
	var other *Host
	for _, h := range f.hosts {
		if h.Name == on && h.IsUp() {
			return h
		}
		if h.Name == on {
			other = h
		}
	}
	if id, err := core.ParseNodeID(on); err == nil && f.byID[id] != nil {
		return f.byID[id]
	}
	return other
}

// IsLeader reports whether a host is this node.
func (f *Fleet) IsLeader(h *Host) bool { return h.ID == f.opt.Self }

// AnyFlaps reports whether some host may count as flapping.
func (f *Fleet) AnyFlaps(now core.Instant) bool { return now < f.allSteady }

// Restarted reports whether a host has started again, and the ledger does not say so yet.
func (f *Fleet) Restarted(h *Host) bool { return f.opt.Restarted != nil && f.opt.Restarted(h.ID) }

// Update applies a change of the directory, and returns the changed host.
func (f *Fleet) Update(now core.Instant, row *wire.Agreed) *Host {
	old := f.byID[core.NodeID(row.Row.Id)]
	if old != nil && (old.State != row.State || old.Instance != core.Instance(row.Row.Instance)) {
		old.Arrived = now
	}
	// Other changes of its row, such as a drain, must not restart the waits for a machine that is down.
	sameState := old != nil && old.Arrived != now && old.Row.Reason == row.Reason
	h := f.setRow(now, row)
	if !h.IsUp() && !sameState {
		h.Known = false
		h.Gone = now
	}
	h.noteFitness(now)
	return h
}

// setRow copies a row of the directory to its host, which it creates if need be.
func (f *Fleet) setRow(now core.Instant, row *wire.Agreed) *Host {
	id := core.NodeID(row.Row.Id)
	h := f.byID[id]
	if h == nil {
		h = &Host{ID: id, Speed: f.Model.NewMember(now), Pool: f.poolNamed(row.Row.Pool), fleet: f}
		at, _ := slices.BinarySearchFunc(f.hosts, id, func(h *Host, id core.NodeID) int { return cmp.Compare(h.ID, id) })
		f.hosts = slices.Insert(f.hosts, at, h)
		f.byID[id] = h
	}
	if instance := core.Instance(row.Row.Instance); instance != h.Instance {
		h.Instance = instance
		h.Known = false
		h.RunnerReported = false
		h.Suspected = false
	}
	if f.Restarted(h) {
		h.Suspected = true
	}
	h.Name = row.Row.Name
	h.State = row.State
	h.Row = row
	h.Steady = now.Add(ledger.FlappingFor(row, f.opt.Wall()))
	f.allSteady = max(f.allSteady, h.Steady)
	f.largest = nil
	return h
}

// DropUnlisted forgets the idle workers whose rows the ledger has dropped, and the pools that then
// have no host. It returns those workers.
func (f *Fleet) DropUnlisted() (dropped []*Host) {
	inUse := map[*Pool]bool{}
	f.hosts = slices.DeleteFunc(f.hosts, func(h *Host) bool {
		_, listed := f.opt.Ledger().Directory().Member(h.ID)
		isBusy := len(h.Runs)+len(h.Plans)+h.sending > 0
		if listed || h.Pool.Name == "" || isBusy {
			inUse[h.Pool] = true
			return false
		}
		delete(f.byID, h.ID)
		dropped = append(dropped, h)
		return true
	})
	f.pools = slices.DeleteFunc(f.pools, func(p *Pool) bool { return !inUse[p] })
	return dropped
}
