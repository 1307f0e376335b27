package copies

import (
	"maps"
	"slices"
	"time"

	"hb/core"
)

// A Kind says which files a Machine looks after.
type Kind int

// The kinds.
const (
	Blobs Kind = iota
	Results
)

// Options configures a Machine.
type Options struct {
	Kind   Kind
	Worker bool
	// Affinity ranks the members for all results of a worker, so that it needs one connection.
	Affinity Key
}

// A Machine keeps the copies of one machine's files at their number. Its first event must be a Roster.
type Machine struct {
	opt     Options
	now     core.Instant
	effects []Effect

	roster     Roster
	voters     int
	peers      map[core.NodeID]*peer
	candidates []core.NodeID // the members that a file can be sent to

	items    map[Key]*item            // all blobs, and the results that may lack copies
	resting  map[core.Instant][]*item // by the start of their next round
	scan     scanState
	requests requests
	placing  []*placement
	progress core.Instant // the last of any hand-over
	releases []*release
}

// New returns a Machine that knows no files yet.
func New(o Options) *Machine {
	return &Machine{
		opt: o, peers: map[core.NodeID]*peer{}, items: map[Key]*item{}, resting: map[core.Instant][]*item{},
		scan:     scanState{urgent: core.Never, routine: core.Never},
		requests: requests{open: map[uint64]*request{}},
	}
}

// Step takes an event, and returns what the driver must do.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	m.now, m.effects = now, nil
	switch ev := ev.(type) {
	case Roster:
		m.setRoster(ev)
	case Recount:
		m.scanWithin(rescanAfter)
	case Listed:
		m.listed(ev)
	case Added:
		m.added(ev)
	case Removed:
		m.removed(m.items[ev.Key], "they were deleted")
	case Place:
		m.place(ev)
	case Unneeded:
		m.unneeded(m.items[ev.Key])
	case Release:
		m.release(ev)
	case Cancel:
		m.cancelPlacement(ev.Ticket)
		m.cancelRelease(ev.Ticket)
	case Answered:
		m.answered(ev)
	case Progress:
		m.progressed(ev.ID)
		m.measure(ev)
	case Sent:
		m.sent(ev)
	case Searched:
		m.searched(ev)
	}
	m.endStalled()
	m.beginTrials()
	m.wakeRested()
	m.advanceScan()
	m.dispatch()
	m.advanceReleases()
	return m.effects
}

// Next returns when the Machine needs a Tick, or core.Never.
func (m *Machine) Next() core.Instant {
	next := m.nextScan()
	for at := range m.resting { // in any order
		next = min(next, at)
	}
	for _, p := range m.placing {
		next = min(next, m.stallsAt(p), p.nextTrial())
	}
	for _, r := range m.releases {
		if r.hurryAt > m.now {
			next = min(next, r.hurryAt)
		}
	}
	return next
}

func (m *Machine) put(e Effect) { m.effects = append(m.effects, e) }

// allItems returns the items in a fixed order.
func (m *Machine) allItems() []*item {
	return slices.SortedFunc(maps.Values(m.items), func(a, b *item) int { return compareKeys(a.Key, b.Key) })
}

const (
	// RepairTime is how long a file may have too few copies before that is a Shortage.
	RepairTime = 2 * time.Minute
	// backlogTime replaces RepairTime while nothing has failed, and the copying only takes long.
	backlogTime = 30 * time.Minute
)

// A Shortage describes the files that have had too few copies for longer than a repair should take.
type Shortage struct {
	Files int
	Since core.Instant // of the oldest
	Why   string       // of the oldest
}

// Shortage returns the shortage at a time, or the zero value.
func (m *Machine) Shortage(now core.Instant) (s Shortage) {
	var oldest *item
	for _, it := range m.items { // in any order
		limit := RepairTime
		if it.rounds == 0 {
			limit = backlogTime
		}
		if it.Absent || now.Sub(it.since) < limit || m.enough(it) {
			continue
		}
		s.Files++
		if oldest == nil || it.isOlder(oldest) {
			oldest = it
		}
	}
	if oldest != nil {
		s.Since, s.Why = oldest.since, m.shortfall(oldest)
	}
	return s
}
