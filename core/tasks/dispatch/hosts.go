package dispatch

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// host is a member as the dispatcher sees it.
type host struct {
	id        core.NodeID
	name      string
	instance  core.Instance
	state     string
	row       *wire.Agreed // what the directory has of it
	gone      core.Instant // since when it is not up
	ledger    func() *ledger.State
	load      core.Load
	known     bool         // load was reported since the member last started
	reported  bool         // it has told this leader which attempts it has
	lost      bool         // it gets no new work: it is suspected, or impaired
	suspected bool         // see Lost
	impaired  string       // see Impaired
	missed    bool         // it did not start an attempt, and has started none since
	refusals  int          // attempts in a row that it gave back unasked
	arrived   core.Instant // since when this leader knows its present run to be up
	steady    core.Instant // when it no longer counts as flapping
	open      int          // its open grants in the ledger, without those in sending
	sending   int          // its open grants whose slots are free; see noteSending
	unread    bool         // its grants have yet to be taken in; see takeInGrants
	returning bool         // it gets no work until it is known which attempts it continues
	plans     []*plan      // assignments to it that were not applied yet
	wide      int          // slots that these take besides one each
	extra     int          // slots of all these that are in addition to its own: alarms and urgent tasks
	farewell  farewell
	delivery  delivery
	memory    memoryReport
	speed     *estimate.Member
	runs      []*grant  // its open grants, as they were made
	frees     []float64 // see slotTimes; nil: not looked at
	room      *float64  // see Machine.room; nil: not looked at
	spare     spare     // see Machine.hasRoomNow
	pool      *pool
	nextStray int // see killStrays

	reservations []*reservation
	isFreed      bool                      // it is in Machine.freed
	shortages    map[core.TaskID]*shortage // by the list of their payloads
	filesFreed   core.Instant              // when a grant with files last left it
	freedPayload payload                   // of that grant

	unfit      bool // it is up, but takes no tasks
	unfitSince core.Instant
}

// slots is how many tasks it may run at once.
func (h *host) slots() int {
	if !h.known {
		return 1
	}
	return min(core.MaxSlots, int(h.load.Slots))
}

func (h *host) busy() int { return h.open + len(h.plans) + h.wide - h.extra }

// short says what a host has too little of, now, for what a task needs; empty for nothing.
func (h *host) short(spec *wire.Spec) string {
	var planned [][]*wire.Amount
	for _, p := range h.plans {
		if len(p.need) > 0 {
			planned = append(planned, p.need)
		}
	}
	return h.ledger().Short(spec, h.row, planned...)
}

// ready says whether it could start a task now.
func (h *host) ready() bool {
	return h.usable() && h.busy() < h.slots()
}

// usable reports whether it gets tasks when it has room.
func (h *host) usable() bool {
	return h.state == directory.Up && !h.lost && !h.returning && h.slots() > 0
}

// takes reports whether a host may be given a task now.
func (m *Machine) takes(p *placement, h *host) bool { return m.fits(p, h) && p.objection(h) == "" }

// factor returns how many times its length a task should take if it starts on the host now.
func (h *host) factor(l estimate.Length) float64 {
	return l.Factor(h.speed, min(1, float64(h.slots())*h.speed.Share()/float64(min(h.slots(), h.busy()+1))))
}

// seconds returns how long a task should take on the host when all slots are in use; 0 if unknown.
func (h *host) seconds(l estimate.Length) float64 {
	return l.Seconds * l.Factor(h.speed, h.speed.Share())
}

// cost is proportional to the time that a further task needs on it.
func (h *host) cost() float64 {
	return h.speed.Slowness() * float64(h.busy()+1) / (float64(h.slots()) * h.speed.Share())
}

// strain is what --prefer idle goes by: the stress that the member reports, and
// the share of its slots that is taken.
func (h *host) strain() float64 {
	return 50 + float64(h.load.Stress) + 1000*float64(h.busy())/float64(max(1, h.slots()))
}

// hostFor finds or makes the host of a row, and brings it up to date.
func (m *Machine) hostFor(now core.Instant, row *wire.Agreed) *host {
	id := core.NodeID(row.Row.Id)
	h := m.byID[id]
	if h == nil {
		h = &host{id: id, ledger: m.opt.Ledger, speed: m.model.NewMember(now), pool: m.poolNamed(row.Row.Pool)}
		h.shortages = map[core.TaskID]*shortage{}
		at, _ := slices.BinarySearchFunc(m.hosts, id, func(h *host, id core.NodeID) int { return cmp.Compare(h.id, id) })
		m.hosts = slices.Insert(m.hosts, at, h)
		m.byID[id] = h
	}
	if instance := core.Instance(row.Row.Instance); instance != h.instance {
		h.instance, h.known, h.suspected, h.lost, h.refusals = instance, false, false, h.impaired != "", 0
	}
	if m.restarted(id) {
		h.suspected, h.lost = true, true
	}
	h.name, h.state, h.row = row.Row.Name, row.State, row
	h.steady = now.Add(ledger.FlappingFor(row, m.opt.Wall()))
	m.largest, m.allSteady = nil, max(m.allSteady, h.steady)
	return h
}

func (m *Machine) restarted(id core.NodeID) bool {
	return m.opt.Restarted != nil && m.opt.Restarted(id)
}

// memberChanged follows the directory: the grants of a member that went are
// taken back, those of one that came are sent again.
func (m *Machine) memberChanged(now core.Instant, row *wire.Agreed) {
	if h := m.byID[core.NodeID(row.Row.Id)]; h != nil && (h.state != row.State || h.instance != core.Instance(row.Row.Instance)) {
		h.arrived = now
	}
	// Other changes of its row, such as a drain, must not restart the waits for a machine that is down.
	before := m.byID[core.NodeID(row.Row.Id)]
	sameState := before != nil && before.arrived != now && before.row.Reason == row.Reason
	h := m.hostFor(now, row)
	if h.state != directory.Up && !sameState {
		h.known, h.gone = false, now
	}
	h.noteFitness(now)
	if h.arrived == now {
		m.awaitReport(now, h)
	}
	m.takeInGrants(now, h)
	for _, t := range m.opt.Ledger().OpenOn(h.id) {
		if g := m.grants[core.TaskID(t.Id)]; g != nil {
			g.held, g.runs = false, false
			m.repeat(now, g)
		}
	}
}

// heard takes a load report.
func (m *Machine) heard(now core.Instant, ev Heard) {
	h := m.byID[ev.Node]
	if h == nil {
		return
	}
	h.suspected = m.restarted(h.id)
	h.lost = h.suspected || h.impaired != ""
	if !ev.Known {
		return
	}
	h.load, h.known = ev.Load, true
	if now >= h.memory.expires {
		h.memory = memoryReport{}
	}
	h.noteFitness(now)
	h.speed.Report(now, ev.Load)
	h.begin(now)
}

// named finds the host that --on means: by name among those that are up, by ID,
// or the leader.
func (m *Machine) named(on string) *host {
	if on == ledger.OnLeader {
		return m.byID[m.opt.Self]
	}
	var other *host
	for _, h := range m.hosts {
		if h.name == on && h.state == directory.Up {
			return h
		}
		if h.name == on {
			other = h
		}
	}
	if id, err := core.ParseNodeID(on); err == nil && m.byID[id] != nil {
		return m.byID[id]
	}
	return other
}
