package directory

import (
	"math"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// The states of a machine.
const (
	Up   = "up"
	Down = "down"
	Left = "left"
)

// A View reads the directory.
type View struct {
	rows      map[core.NodeID]*wire.Agreed // of members and workers; a machine never changes its role
	memberIDs []core.NodeID                // the keys of the members' rows, sorted
	workerIDs []core.NodeID                // the other keys, sorted
	upByName  map[string]core.NodeID       // exactly the machines that are up; their names differ

	tombstones    []*wire.Tombstone               // at most KeepTombstones, the oldest first
	tombstoneByID map[core.NodeID]*wire.Tombstone // the same ones

	voters uint32       // satisfies ValidVoters, or is 0 for DefaultVoters
	health *wire.Health // nil if nothing is wrong

	awaited *wire.AwaitedWorkers // nil if there are none
}

// A Table changes the directory.
type Table struct{ View }

// New returns an empty directory.
func New() Table {
	return Table{View{
		rows:          map[core.NodeID]*wire.Agreed{},
		upByName:      map[string]core.NodeID{},
		tombstoneByID: map[core.NodeID]*wire.Tombstone{},
	}}
}

// IsWorker reports whether m, which may be nil, is the row of a worker. Such a row has no address
// and no Raft ID.
func IsWorker(m *wire.Agreed) bool { return m.GetRow().GetPool() != "" }

// Find returns the row of a member or a worker, or nil.
func (v *View) Find(id core.NodeID) *wire.Agreed { return v.rows[id] }

// Member is like Find, and also reports whether there is a row.
func (v *View) Member(id core.NodeID) (*wire.Agreed, bool) {
	m, ok := v.rows[id]
	return m, ok
}

// Members returns the rows of the members, sorted by ID. It leaves out workers, so that code which
// does not know of them gives them no vote, key or log entry.
func (v *View) Members() []*wire.Agreed { return v.rowsOf(v.memberIDs) }

// Workers returns the rows of the workers, sorted by ID.
func (v *View) Workers() []*wire.Agreed { return v.rowsOf(v.workerIDs) }

// All returns the rows of the members, followed by those of the workers.
func (v *View) All() []*wire.Agreed { return append(v.Members(), v.Workers()...) }

func (v *View) rowsOf(ids []core.NodeID) []*wire.Agreed {
	rows := make([]*wire.Agreed, len(ids))
	for i, id := range ids {
		rows[i] = v.rows[id]
	}
	return rows
}

// MemberIDs returns the IDs of Members without allocating. The caller must neither modify nor keep the slice.
func (v *View) MemberIDs() []core.NodeID { return v.memberIDs }

// WorkerIDs is like MemberIDs, for Workers.
func (v *View) WorkerIDs() []core.NodeID { return v.workerIDs }

// HasWorkers reports whether any row is that of a worker.
func (v *View) HasWorkers() bool { return len(v.workerIDs) > 0 }

// CountWorkers returns how many workers are up and down.
func (v *View) CountWorkers() (up, down int) {
	for _, id := range v.workerIDs {
		switch v.rows[id].State {
		case Up:
			up++
		case Down:
			down++
		}
	}
	return up, down
}

// CountUp returns how many members and workers are up.
func (v *View) CountUp() int { return len(v.upByName) }

// UpByName returns the machine that is up under a name, and whether there is one.
func (v *View) UpByName(name string) (core.NodeID, bool) {
	id, ok := v.upByName[name]
	return id, ok
}

// NameOf returns the name of a machine, or its ID if it has no row.
func (v *View) NameOf(id core.NodeID) string {
	if m, ok := v.rows[id]; ok {
		return m.Row.Name
	}
	return id.String()
}

// Resources returns what a machine has that tasks can need, sorted by name.
func (v *View) Resources(id core.NodeID) []*wire.Amount { return v.rows[id].GetOffer().GetHas() }

// Attainable returns the highest feature level that all members support, and the members that support
// no higher one. Without members it returns 0. Those that are down count, so that they can come back.
func (v *View) Attainable() (level core.Features, oldest []*wire.Agreed) {
	lowest := uint32(math.MaxUint32)
	for _, m := range v.Members() {
		if m.State == Left || m.Row.Features > lowest {
			continue
		}
		if m.Row.Features < lowest {
			lowest = m.Row.Features
			oldest = nil
		}
		oldest = append(oldest, m)
	}
	if len(oldest) == 0 {
		return 0, nil
	}
	return core.Features(min(lowest, math.MaxUint16)), oldest
}

// Put stores a row, and returns the one that it replaces, or nil. If the machine is up, no other
// may be up under its name.
func (t *Table) Put(m *wire.Agreed) (old *wire.Agreed) {
	id := core.NodeID(m.Row.Id)
	old = t.rows[id]
	t.rows[id] = m
	switch {
	case old == nil && IsWorker(m):
		t.workerIDs = insertSorted(t.workerIDs, id)
	case old == nil:
		t.memberIDs = insertSorted(t.memberIDs, id)
	case old.State == Up:
		delete(t.upByName, old.Row.Name) // first, because the new name is usually the same
	}
	if m.State == Up {
		t.upByName[m.Row.Name] = id
	}
	return old
}

func insertSorted(ids []core.NodeID, id core.NodeID) []core.NodeID {
	i, _ := slices.BinarySearch(ids, id)
	return slices.Insert(ids, i, id)
}
