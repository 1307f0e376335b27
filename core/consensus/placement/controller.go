package placement

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
)

const (
	// answerTime is how old a voter's last answer may be for it to count as working. It is also
	// the pause between two attempts to hand over, each of which holds up proposals.
	answerTime = 2 * time.Second
	// replanEvery is how often a plan is reconsidered while it is being carried out.
	replanEvery = 100 * time.Millisecond
	// patience is the time that a learner has to catch up, and for which it is passed over if
	// it does not, as a multiple of the time after which a voter is replaced.
	patience = 2
	// stuckPause is for how much longer such a member is passed over for moves that can wait.
	stuckPause = 10 * time.Minute
	// closeEnough is by how many entries a member may lag: one message brings it level.
	closeEnough = 64
)

// Raft is the leader's state, outside a joint configuration.
type Raft struct {
	Voters, Learners []core.RaftID
	Last             uint64                 // the index of the leader's last entry
	Match            map[core.RaftID]uint64 // how far each log is known to match the leader's
}

// An Action is what the leader must do next. The zero Action does nothing.
type Action struct {
	Learn, Add, Remove []core.RaftID // one configuration change: new learners, new voters, and neither
	Moves              []Move        // what that change does to the votes
	HandOver           core.RaftID   // the voter that must lead, because a leader never removes itself
	Probe              bool          // append an empty entry, to see who stores it
	Stuck              []string      // the names of learners that were given up
}

// A Controller leads the voters to the best set. Every member keeps one informed, so that a
// new leader knows how long the others have been up or down.
type Controller struct {
	self         core.RaftID
	replaceAfter time.Duration

	members []Member
	target  int
	wiped   []core.RaftID
	peers   map[core.RaftID]*peer

	plan    plan
	replan  core.Instant // when the plan is out of date
	planned core.Instant // since when it has had the same voters
	last    uint64       // the leader's last index at that time

	led      core.Instant // when this node last became leader
	rested   core.Instant // no optional move before this
	handOver core.Instant // no handover before this
}

// A peer is what the Controller remembers of a Raft ID.
type peer struct {
	node     core.NodeID
	name     string // kept for a voter whose node has taken another Raft ID
	up       bool
	since    core.Instant // when up last changed
	answered core.Instant // when it last answered this leader
	retry    core.Instant // until when it is passed over for not catching up; 0 if it never was
}

// NewController returns the Controller of the member self. A voter is replaced once it has
// been down, and its successor up, for replaceAfter.
func NewController(self core.RaftID, replaceAfter time.Duration) *Controller {
	return &Controller{self: self, replaceAfter: replaceAfter, target: 1, peers: map[core.RaftID]*peer{}}
}

// SetMembers replaces the directory, the wanted number of voters, and the list of voters that
// have lost their log. The Controller keeps both slices, and does not change them.
func (c *Controller) SetMembers(now core.Instant, members []Member, target int, wiped []core.RaftID) {
	c.members, c.target, c.wiped, c.replan = members, target, wiped, now
	for _, m := range members {
		if p, up := c.peers[m.Raft], m.Up && !m.Left; p == nil {
			c.peers[m.Raft] = &peer{node: m.Node, name: m.Name, up: up, since: now}
		} else if p.up != up {
			p.up, p.since = up, now
		}
	}
	if len(c.peers) > len(members) {
		listed := make(map[core.RaftID]bool, len(members))
		for _, m := range members {
			listed[m.Raft] = true
		}
		maps.DeleteFunc(c.peers, func(id core.RaftID, _ *peer) bool { return !listed[id] && !slices.Contains(wiped, id) })
	}
}

// Led records that this node has become leader.
func (c *Controller) Led(now core.Instant) { c.led, c.plan, c.replan = now, plan{}, now }

// Answered records a response to an append or heartbeat of this leader. It reports whether a
// change may be waiting for that.
func (c *Controller) Answered(now core.Instant, id core.RaftID) bool {
	if p := c.peers[id]; p != nil {
		p.answered = now
	}
	return c.plan.changes()
}

// Settled reports whether the leader has nothing to change at present.
func (c *Controller) Settled(now core.Instant, r Raft) bool {
	all, _ := c.candidates(now, r)
	p := choose(all, c.target, now >= c.rested)
	return !p.changes() && len(r.Learners) == 0
}

// Step returns the leader's next action. The leader calls it at every tick and after
// Answered asks for it, but not while a change is uncommitted.
func (c *Controller) Step(now core.Instant, r Raft) Action {
	if len(c.members) == 0 {
		return Action{}
	}
	if now >= c.replan {
		c.makePlan(now, r)
	}
	p := &c.plan
	added := p.added().ids()
	if a := (Action{Learn: without(added, r.Learners), Remove: without(r.Learners, added)}); len(a.Learn)+len(a.Remove) > 0 {
		c.replan = now
		return a
	}
	switch {
	case !p.changes():
		return Action{}
	case r.Last == c.last:
		return Action{Probe: true}
	}
	ready := c.confirmed(now, r)
	if late := without(added, ready.ids()); len(late) > 0 {
		return Action{Stuck: c.giveUp(now, late)}
	}
	if len(ready) < p.next.majority() || p.optional && len(ready) < len(p.next) {
		return Action{}
	}
	if !slices.ContainsFunc(p.next, isLeader) {
		return Action{HandOver: c.successor(now, r, ready)}
	}
	c.replan, c.rested = now, now.Add(c.replaceAfter)
	return Action{Add: added, Remove: p.removed().ids(), Moves: p.moves(c.target)}
}

func isLeader(c *candidate) bool { return c.leader }

func without(ids, others []core.RaftID) []core.RaftID {
	return slices.DeleteFunc(slices.Clone(ids), func(id core.RaftID) bool { return slices.Contains(others, id) })
}

// makePlan chooses the next voters. If none of them votes yet and so could take the lead, the
// leader stays for one more change.
func (c *Controller) makePlan(now core.Instant, r Raft) {
	all, expires := c.candidates(now, r)
	p := choose(all, c.target, now >= c.rested)
	if added := p.added(); len(added) > 0 && !slices.ContainsFunc(p.next, func(m *candidate) bool { return m.voter && m.working() }) {
		if len(added) > 1 {
			later := slices.Max(added.ids())
			p.next = p.next.filter(func(m *candidate) bool { return m.Raft != later })
		}
		p.next = append(p.next, p.old.filter(isLeader)...)
	}
	if !c.plan.changes() || len(p.next) != len(c.plan.next) || len(without(p.next.ids(), c.plan.next.ids())) > 0 {
		c.planned, c.last = now, r.Last
	}
	c.plan, c.replan = p, expires
	if p.changes() {
		c.replan = now.Add(replanEvery)
	}
}

// candidates returns the members and voters, the oldest first, and the time at which the
// result changes by itself.
func (c *Controller) candidates(now core.Instant, r Raft) (all set, expires core.Instant) {
	expires = core.Never
	before := func(t core.Instant) bool {
		if now < t {
			expires = core.Earlier(expires, t)
		}
		return now < t
	}
	before(c.rested)
	for _, m := range c.members {
		p := c.peers[m.Raft]
		lasted := !before(p.since.Add(c.replaceAfter))
		m.Up = p.up
		all = append(all, &candidate{
			Member: m, steady: p.up && lasted, failed: !p.up && lasted,
			silent: now.Sub(max(p.answered, c.led)) > answerTime,
			stuck:  before(p.retry), wasStuck: p.retry != 0 && before(p.retry.Add(stuckPause)),
		})
	}
	for _, id := range without(r.Voters, all.ids()) {
		p := cmp.Or(c.peers[id], &peer{})
		all = append(all, &candidate{Member: Member{Raft: id, Node: p.node, Name: p.name}})
	}
	for _, m := range all {
		m.voter, m.learner = slices.Contains(r.Voters, m.Raft), slices.Contains(r.Learners, m.Raft)
		m.silent, m.wasStuck = m.silent && m.voter, m.wasStuck && !m.voter
		if m.leader = m.Raft == c.self; m.leader {
			m.Up, m.failed, m.silent = true, false, false
		} else if m.wiped = slices.Contains(c.wiped, m.Raft); m.wiped {
			m.Up, m.failed, m.steady = false, true, false
		}
		if m.silent && m.Up { // it may answer at any time
			before(now.Add(answerTime))
		}
	}
	slices.SortStableFunc(all, func(a, b *candidate) int { return cmp.Compare(a.Joined, b.Joined) })
	return all, expires
}

// confirmed returns those of the planned voters that have shown that they work: they have
// stored an entry that is younger than the plan, and still answer.
func (c *Controller) confirmed(now core.Instant, r Raft) set {
	return c.plan.next.filter(func(m *candidate) bool {
		p := c.peers[m.Raft]
		return m.leader || m.Up && p != nil && now.Sub(p.answered) <= answerTime &&
			r.Match[m.Raft] > c.last && (m.voter || r.Match[m.Raft]+closeEnough >= r.Last)
	})
}

// successor returns the planned voter that should take the lead now, or 0.
func (c *Controller) successor(now core.Instant, r Raft, ready set) core.RaftID {
	able := ready.filter(func(m *candidate) bool { return m.voter })
	if len(able) == 0 || now < c.handOver {
		return 0
	}
	c.replan, c.handOver, c.rested = now, now.Add(answerTime), now.Add(c.replaceAfter)
	return slices.MaxFunc(able, func(a, b *candidate) int {
		return cmp.Or(btoi(a.permanent())-btoi(b.permanent()), cmp.Compare(r.Match[a.Raft], r.Match[b.Raft]))
	}).Raft
}

// giveUp passes over the late learners once their time is up, and then returns their names.
func (c *Controller) giveUp(now core.Instant, late []core.RaftID) (names []string) {
	for _, m := range c.plan.next {
		if slices.Contains(late, m.Raft) && now.Sub(c.planned) > patience*c.replaceAfter {
			c.peers[m.Raft].retry, c.replan = now.Add(patience*c.replaceAfter), now
			names = append(names, m.Name)
		}
	}
	return names
}
