package health

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	// avoidAfter is how long a member may have no path before it gets no new
	// tasks, and downAfter before it is put down. A relay is found within the
	// first; the second outlasts a few rounds of the search.
	avoidAfter  = time.Second
	downAfter   = 5 * time.Second
	downPeriods = 5
	// silentPeriods is after how many periods, of at least a second, a silent member is put down
	// whatever the failure detector still waits for. The detector usually needs 5.5.
	silentPeriods = 8
	// behindAfter is how long a member's log may stand still while it lacks
	// entries: more than the interval of an idle member's load reports.
	behindAfter = 15 * time.Second
	// holdFirst is how long a member that did not start a task gets no other. It
	// doubles with each repetition, up to holdMost.
	holdFirst = 10 * time.Second
	holdMost  = time.Minute
)

// Verdict says whether a member that is up can work, and if not, why.
type Verdict uint8

// The verdicts. Of several that apply, a member has the last.
const (
	Working     Verdict = iota
	NotStarting         // a task that was granted to it did not start
	NoSlots             // it says itself that it cannot start tasks
	Behind              // its log does not advance
	NoPath              // the leader reaches it neither directly nor through a relay
)

// String returns a predicate that follows the member's name in a sentence, or ""
// for Working.
func (v Verdict) String() string {
	return [...]string{"", "does not start its tasks", "takes no tasks for now (hb doctor there says why)", "does not keep up with the log", "has no path to the leader"}[v]
}

// Votes reports whether a member with this verdict can be counted on for a quorum.
func (v Verdict) Votes() bool { return v <= NotStarting }

// Observation is what the leader knows of one member that is up.
type Observation struct {
	Node     core.NodeID
	Instance core.Instance
	// NoPath is for how long no path to the member has answered.
	NoPath time.Duration
	// Silent is for how long the member has answered no probe. It is 0 while the failure
	// detector has evidence that the member lives.
	Silent time.Duration
	// Index is how far the member had the log at time At; At is 0 if that is not known.
	Index uint64
	At    core.Instant
	// NoSlots means that the member offers no slots.
	NoSlots bool
}

// Event is an input of the Monitor.
type Event interface{ event() }

type (
	// Led reports that this node leads now. Report is the one in the log.
	Led struct{ Report *wire.Health }

	// Deposed reports that it leads no more.
	Deposed struct{}

	// Look brings an observation of every member that is up, sorted by ID, and
	// the commit index. The caller sends one at least every second.
	Look struct {
		Members []Observation
		Commit  uint64
		// Period is the failure detector's. A member is not put down for want of a path
		// before the detector could have found it dead.
		Period time.Duration
		// Slack lengthens all limits while the leader is overloaded.
		Slack time.Duration
		// CountFrom, if set, moves the start of a wait past the leader's own outages.
		CountFrom func(core.Instant) core.Instant
	}

	// Links brings all broken links of one member, as it sees them.
	Links struct {
		Node  core.NodeID
		Links []*wire.BrokenLink
	}

	// Start reports whether a member has started a task in time.
	Start struct {
		Node core.NodeID
		OK   bool
	}
)

func (Led) event()     {}
func (Deposed) event() {}
func (Look) event()    {}
func (Links) event()   {}
func (Start) event()   {}

// Effect is an output of the Monitor.
type Effect interface{ effect() }

type (
	// Judged reports a member's new verdict.
	Judged struct {
		Node    core.NodeID
		Verdict Verdict
	}

	// Down asks to put members down in the log. It is repeated with each Look
	// until they are.
	Down struct{ Members []Observation }
)

func (Judged) effect() {}
func (Down) effect()   {}

// Monitor judges the members of a cluster while this node leads. It is not safe
// for concurrent use.
type Monitor struct {
	leading bool
	members map[core.NodeID]*member
	report  report
	effects []Effect
}

// member is the Monitor's state for one member that is up.
type member struct {
	instance core.Instance
	verdict  Verdict
	seen     core.Instant // of the last Look that had it

	index, target uint64       // how far it has the log, and how far it should by now
	advanced      core.Instant // when it last advanced, or had the target

	misses int          // tasks in a row that it did not start
	held   core.Instant // until when it gets no task for that
	// explained says that a fault has shown since the last miss whose end the leader will see.
	explained bool
}

// New returns a Monitor that does not lead. Relevant reports whether a broken
// link is worth reporting: one to a dead member is not.
func New(relevant func(*wire.BrokenLink) bool) *Monitor {
	return &Monitor{report: report{relevant: relevant}}
}

// Step handles one event. The result is valid until the next Step.
func (m *Monitor) Step(now core.Instant, ev Event) []Effect {
	m.effects = m.effects[:0]
	switch ev := ev.(type) {
	case Led:
		m.leading, m.members = true, map[core.NodeID]*member{}
		m.report.begin(now, ev.Report)
	case Deposed:
		m.leading, m.members = false, nil
		m.report.begin(now, nil)
	case Look:
		if m.leading {
			m.look(now, ev)
		}
	case Links:
		if m.leading {
			m.report.heard(now, ev)
		}
	case Start:
		m.start(now, ev)
	}
	return m.effects
}

// Verdict returns the verdict on a member: Working if it is not up, or if this
// node does not lead.
func (m *Monitor) Verdict(id core.NodeID) Verdict {
	if s := m.members[id]; s != nil {
		return s.verdict
	}
	return Working
}

// Report returns what the log should say is broken, or nil for nothing. The
// caller must not modify it.
func (m *Monitor) Report() *wire.Health { return m.report.current }

func (m *Monitor) look(now core.Instant, ev Look) {
	var down []Observation
	var impaired []*wire.Impaired
	for _, o := range ev.Members {
		s := m.members[o.Node]
		if s == nil {
			s = &member{}
			m.members[o.Node] = s
		}
		if s.seen == 0 || s.instance != o.Instance {
			*s = member{instance: o.Instance, verdict: s.verdict, advanced: now}
		}
		s.seen = now
		s.explained = s.explained || o.NoSlots || o.NoPath > 0
		m.set(o.Node, s, s.judge(now, o, ev))
		if s.verdict == Behind || s.verdict == NotStarting {
			impaired = append(impaired, &wire.Impaired{Node: uint64(o.Node), Reason: s.verdict.String(), Votes: s.verdict.Votes()})
		} else if s.verdict == Working && s.misses > 1 && !s.explained { // it gets a task again, but has proved nothing yet
			impaired = append(impaired, &wire.Impaired{Node: uint64(o.Node), Reason: NotStarting.String(), Votes: true})
		}
		if ev.isGone(now, o) {
			down = append(down, o)
		}
	}
	m.forgetAbsent(now)
	m.report.update(now, impaired)
	if len(down) > 0 {
		m.effects = append(m.effects, Down{down})
	}
}

// isGone reports whether a member has been silent, or without a path, for long enough to be put down.
func (l Look) isGone(now core.Instant, o Observation) bool {
	if l.CountFrom != nil {
		o.Silent = now.Sub(l.CountFrom(now.Add(-o.Silent)))
		o.NoPath = now.Sub(l.CountFrom(now.Add(-o.NoPath)))
	}
	silent := o.Silent >= silentPeriods*(max(l.Period, time.Second)+l.Slack)
	return silent || o.NoPath >= max(downAfter, downPeriods*l.Period)+downPeriods*l.Slack
}

// forgetAbsent drops the members that are not up any more.
func (m *Monitor) forgetAbsent(now core.Instant) {
	var gone []core.NodeID
	for id, s := range m.members { // sorted below
		if s.seen != now {
			gone = append(gone, id)
		}
	}
	slices.Sort(gone)
	for _, id := range gone {
		m.set(id, m.members[id], Working)
		delete(m.members, id)
	}
}

func (s *member) judge(now core.Instant, o Observation, look Look) Verdict {
	if o.At == 0 || o.Index > s.index || o.Index >= s.target {
		s.index, s.target, s.advanced = o.Index, look.Commit, now
	}
	switch {
	case o.NoPath >= avoidAfter:
		return NoPath
	case o.At != 0 && o.At.Sub(s.advanced) >= behindAfter+downPeriods*look.Slack:
		return Behind
	case o.NoSlots:
		return NoSlots
	case now < s.held:
		return NotStarting
	}
	return Working
}

func (m *Monitor) start(now core.Instant, ev Start) {
	s := m.members[ev.Node]
	switch {
	case s == nil:
	case ev.OK:
		if s.misses, s.held = 0, 0; s.verdict == NotStarting {
			m.set(ev.Node, s, Working)
		}
	case now >= s.held:
		s.held = now.Add(min(holdFirst<<min(s.misses, 8), holdMost))
		s.misses++
		s.explained = false
		m.set(ev.Node, s, max(s.verdict, NotStarting))
	}
}

func (m *Monitor) set(id core.NodeID, s *member, v Verdict) {
	if v != s.verdict {
		s.verdict = v
		m.effects = append(m.effects, Judged{id, v})
	}
}
