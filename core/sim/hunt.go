package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/wire"
)

// huntTime is for how long a hunt begins new series of faults.
const huntTime = 80 * time.Second

// A hunt aims series of quick, overlapping faults at the machines that matter at the moment. Its
// faults are in hunt_faults.go and hunt_style.go, its clients in hunt_clients.go, and its judge of harm
// in oracle.go.
type hunt struct {
	w       *World
	luck    *rand.Rand
	style   huntStyle
	faults  *faultSet
	oracle  *oracle
	clients *huntClients

	leader, formerLeader int
	last                 blow // the latest fault
	expiries, downs      int  // so far, in the log
}

// Hunt plays the aimed faults of a seed; of the other options it takes only Trace. The error is a
// *Violation if an invariant breaks, or if a healthy machine is harmed.
func Hunt(o Options) error {
	luck := chance(o.Seed, "hunt")
	size := oneOf(luck, [][2]int{{3, 3}, {3, 3}, {3, 3}, {4, 3}, {5, 3}, {5, 5}, {3, 1}, {2, 1}})
	workers := oneOf(luck, []int{0, 0, 0, 1})
	queue := oneOf(luck, []time.Duration{0, 2 * time.Second})
	w := New(Options{
		Seed: o.Seed, Nodes: size[0] + workers, Voters: size[1], Workers: workers, Sealed: workers > 0,
		Slots: 8, Net: Network{Stragglers: true, BulkQueue: queue}, Trace: o.Trace,
	})
	defer w.Close()
	w.Start(len(w.hosts))
	for i := range size[0] {
		w.insist(i, status.Await{Conditions: []node.Condition{
			{Kind: "ready"}, {Kind: "members", N: uint64(size[0])}, {Kind: "voters", N: uint64(size[1])}, {Kind: "workers", N: uint64(workers)},
		}})
	}
	h := &hunt{w: w, luck: luck, style: drawStyle(luck), faults: &faultSet{w: w}}
	h.oracle = startOracle(w, h.faults)
	h.clients = startHuntClients(w, h.oracle)
	w.referee.onOutcome = h.applied
	w.referee.onProposal = h.forwarded
	h.wait(3 * time.Second)
	for w.broken == nil && w.now < huntTime {
		h.playSeries()
	}
	h.checkRecovery()
	if v := w.broken; v != nil {
		story := h.faults.story[max(0, len(h.faults.story)-12):]
		v.Detail += fmt.Sprintf("\n%d members, %d voters, %d workers:\n%s", size[0], size[1], workers, strings.Join(story, "\n"))
		v.Replay = fmt.Sprintf("go test ./core/sim -run TestHunt -seed %d -trace", o.Seed)
	}
	return w.Err()
}

// oneOf returns a random element of a list.
func oneOf[T any](luck *rand.Rand, list []T) T { return list[luck.IntN(len(list))] }

// members returns how many hosts are no workers. They are the first.
func (w *World) members() int { return len(w.hosts) - w.options.Workers }

// applied counts the verdicts in the log, and shows each outcome to the oracle.
func (h *hunt) applied(o *ledger.Outcome) {
	if o.Command.GetReleaseLock().GetLost() {
		h.expiries++
	}
	if o.Command.GetMemberDown() != nil {
		h.downs++
	}
	h.oracle.applied(o)
}

// forwarded fails the run if a former leader sends one of its verdicts to the next. That does harm
// only if it is elected again at once, which thousands of seeds may not bring about.
func (h *hunt) forwarded(from *host, proposal []byte) {
	var p wire.Propose
	h.w.referee.check("frames can be decoded", wire.Unmarshal(proposal, &p))
	c := p.Command
	if c.GetReleaseLock().GetLost() || c.GetRequeue() != nil || c.GetMemberDown().GetReason() == ledger.Crash {
		h.w.fail("a verdict ends with its term", "%s forwards %v", from.name, c)
	}
}

// waitFor lets time pass until a condition holds, or for limit.
func (h *hunt) waitFor(holds func() bool, limit time.Duration) {
	h.w.advance(func() bool {
		if leader := h.w.Leader(); leader >= 0 && leader != h.leader {
			h.formerLeader = h.leader
			h.leader = leader
			h.faults.tell("%s leads", h.w.hosts[leader].name)
		}
		return holds()
	}, limit)
}

func (h *hunt) wait(d time.Duration) { h.waitFor(func() bool { return false }, d) }

// playSeries strikes a few times, each at a cue. It then waits for the faults to end, and mostly
// for the recovery, because the oracle demands the most of a cluster that has had a rest.
func (h *hunt) playSeries() {
	length := h.strike()
	for range h.luck.IntN(h.style.maxSeries) {
		h.awaitCue(length)
		length = h.strike()
	}
	h.waitFor(h.faults.none, time.Minute)
	h.wait(oneOf(h.luck, []time.Duration{time.Second, 5 * time.Second, 5 * time.Second, 7 * time.Second, 15 * time.Second}))
}

// awaitCue waits for a moment at which a second fault is likely to hurt, given the length of the
// one that has just begun.
func (h *hunt) awaitCue(length time.Duration) {
	before := *h
	moment := time.Duration(h.luck.Int64N(int64(1500 * time.Millisecond >> oneOf(h.luck, []int{0, 0, 3, 9}))))
	switch h.luck.IntN(6) {
	case 0: // an election
		h.waitFor(func() bool { return h.leader != before.leader }, length)
	case 1: // an expiry, or a member that is put down
		h.waitFor(func() bool { return h.expiries != before.expiries || h.downs != before.downs }, length)
	case 2, 3: // a thaw, a restart or a repair
		h.wait(length)
	case 4: // just before that
		moment = max(0, length-moment)
	}
	h.wait(moment)
}

// aim returns a host by its role.
func (h *hunt) aim() int {
	w := h.w
	var hosts []int
	switch h.luck.IntN(11) {
	case 0, 1, 2, 3:
		return h.leader
	case 4:
		return h.formerLeader
	case 5:
		return h.last.host
	case 6: // a holder of a lock for which another waits
		for _, l := range w.referee.ledger.Locks().All() {
			if x := locktable.Holder(l); x != nil && len(l.Sessions) > 1 {
				hosts = append(hosts, w.hostOfNode(x.Node))
			}
		}
	case 7: // a relay
		for key := range w.network.tunnels {
			hosts = append(hosts, key[1])
		}
		slices.Sort(hosts)
	case 8:
		return h.clients.lastReader
	case 9: // the machine of a task
		for _, t := range w.referee.ledger.OpenGrants() {
			hosts = append(hosts, w.hostOfNode(ledger.OpenAttempt(t).Node))
		}
	}
	if len(hosts) == 0 {
		return h.luck.IntN(len(w.hosts))
	}
	return oneOf(h.luck, hosts)
}

// hostOfNode returns the host of a node that has sent a frame.
func (w *World) hostOfNode(id uint64) int {
	return slices.IndexFunc(w.hosts, func(h *host) bool { return uint64(w.referee.who[h.i]) == id })
}

// strike begins one fault, and returns its length.
func (h *hunt) strike() time.Duration {
	b := blow{kind: oneOf(h.luck, h.style.kinds), host: h.aim(), peer: h.aim()}
	if h.luck.Float64() < h.style.relapse && len(h.faults.all) > 0 {
		b = h.last
	}
	if b.peer == b.host {
		b.peer = (b.host + 1 + h.luck.IntN(len(h.w.hosts)-1)) % len(h.w.hosts)
	}
	h.last = b
	if h.style.busyVictims && b.host < h.w.members() {
		h.clients.burst(b.host)
		h.wait(time.Duration(h.luck.Int64N(int64(20 * time.Millisecond))))
	}
	length := h.style.drawLength(h.luck)
	if !b.kind.canStrikeAll() || h.luck.IntN(5) > 0 {
		h.faults.begin(b, length)
		return length
	}
	// A switch or a rack fails, and its machines return one after another.
	for b.host = range h.w.hosts {
		h.faults.begin(b, length+time.Duration(h.luck.Int64N(int64(returnAllowance))))
	}
	return length
}

// checkRecovery checks that all machines come up and all tasks end once the faults are over.
func (h *hunt) checkRecovery() {
	w := h.w
	h.clients.closed = true
	problem := func() string {
		for _, m := range w.referee.ledger.Directory().All() {
			if m.State != directory.Up {
				return fmt.Sprintf("%s is %s (%s)", m.Row.Name, m.State, m.Reason)
			}
		}
		return h.clients.unfinished()
	}
	for end := w.now + 3*patience; w.broken == nil && problem() != ""; h.wait(time.Second) {
		if w.now > end {
			w.fail("the cluster recovers", "%s", problem())
		}
	}
	w.referee.check("the ledger is sound", ledger.Check(w.referee.ledger))
}
