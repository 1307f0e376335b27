package sim

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/locktable"
	"hb/core/node"
	"hb/core/node/commit"
	"hb/core/node/status"
	"hb/core/wire"
)

// huntTime is for how long a hunt begins new series of faults.
const huntTime = 50 * time.Second

// A hunt aims series of quick, overlapping faults at the machines that matter at the moment. Its
// faults are in hunt_faults.go and hunt_style.go, its clients in hunt_clients.go, and its judges in
// oracle.go, progress.go, hunt_leases.go and hunt_returns.go.
type hunt struct {
	w        *World
	luck     *rand.Rand
	style    huntStyle
	faults   *faultSet
	oracle   *oracle
	clients  *huntClients
	progress *progress
	leases   *leaseAudit
	returns  *returnAudit

	leader, formerLeader int
	last                 blow // the latest fault
	expiries, downs      int  // so far, in the log
}

// A huntSetup is the cluster of a hunt.
type huntSetup struct {
	Members, Voters, Workers int
	BulkQueue                time.Duration
	Conditions               huntConditions
	Limits                   node.Limits
}

func drawSetup(luck *rand.Rand) huntSetup {
	size := oneOf(luck, [][2]int{{3, 3}, {3, 3}, {3, 3}, {4, 3}, {5, 3}, {5, 5}, {3, 1}, {2, 1}})
	s := huntSetup{Members: size[0], Voters: size[1], Workers: oneOf(luck, []int{0, 0, 0, 1, 2})}
	s.Conditions = drawConditions(luck, s.Members+s.Workers)
	s.BulkQueue = oneOf(luck, []time.Duration{0, 2 * time.Second})
	if luck.IntN(3) == 0 { // what takes a large cluster to reach is then reached all the time
		s.Limits = node.Limits{Slice: 1 << luck.IntN(4), Commit: commit.Limits{Results: 1 << luck.IntN(4), Held: 1 << luck.IntN(2)}}
	}
	return s
}

// Hunt plays the aimed faults of a seed; of the other options it takes only Trace. The error is a
// *Violation if an invariant breaks, if a healthy machine is harmed, or if the cluster waits for too long.
func Hunt(o Options) (Excuses, error) {
	luck := chance(o.Seed, "hunt")
	excuses, err := playHunt(o, drawSetup(luck), luck, (*hunt).play)
	if v, is := errors.AsType[*Violation](err); is {
		v.Replay = fmt.Sprintf("go test ./core/sim -run 'TestHunt$' -v -args -seed %d -trace", o.Seed)
	}
	return excuses, err
}

// playHunt starts a cluster with clients and judges, lets play begin the faults, and checks the recovery.
func playHunt(o Options, s huntSetup, luck *rand.Rand, play func(*hunt)) (Excuses, error) {
	w := New(Options{
		Seed: o.Seed, Nodes: s.Members + s.Workers, Voters: s.Voters, Workers: s.Workers, Sealed: s.Workers > 0,
		Slots: 8, Cores: s.Conditions.Cores, Limits: s.Limits, Trace: o.Trace,
		Net: Network{Stragglers: true, BulkQueue: s.BulkQueue, Loss: s.Conditions.Loss, Jitter: s.Conditions.Jitter},
	})
	defer w.Close()
	s.Conditions.equip(w, luck)
	w.Start(len(w.hosts))
	for i := range s.Members {
		w.insist(i, status.Await{Conditions: []node.Condition{
			{Kind: "ready"}, {Kind: "members", N: uint64(s.Members)}, {Kind: "voters", N: uint64(s.Voters)}, {Kind: "workers", N: uint64(s.Workers)},
		}})
	}
	h := &hunt{w: w, luck: luck, style: drawStyle(luck), faults: &faultSet{w: w}}
	h.oracle = startOracle(w, h.faults, s.Conditions)
	h.clients = startHuntClients(w, h.oracle)
	h.progress = startProgress(h.oracle, h.clients)
	h.leases = newLeaseAudit(w)
	h.returns = newReturnAudit(h.oracle)
	h.clients.lockers.onPromise = h.leases.promised
	w.referee.onStart = h.clients.checkStart
	w.referee.onExit = h.returns.exited
	w.referee.onOutcome = h.applied
	w.referee.onProposal = h.forwarded
	h.wait(3 * time.Second)
	play(h)
	h.checkRecovery()
	if v := w.broken; v != nil {
		story := h.faults.story[max(0, len(h.faults.story)-20):]
		v.Detail += fmt.Sprintf("\n%+v:\n%s", s, strings.Join(story, "\n"))
		v.Detail += describeNamedTasks(w, v.Detail)
	}
	return h.oracle.excuses, w.Err()
}

// describeNamedTasks returns a line for each open task whose ID occurs in a text.
func describeNamedTasks(w *World, text string) (lines string) {
	for _, t := range w.referee.ledger.OpenTasks() {
		if id := core.TaskID(t.Id).String(); strings.Contains(text, id) {
			lines += fmt.Sprintf("\ntask %s is %s (%s), needs %v, and was last on n%d: %s",
				id, t.Status, t.Reason, t.Spec.Need, w.hostOfNode(lastAttempt(t).GetNode())+1, clip(lastAttempt(t).String()))
		}
	}
	return lines
}

// oneOf returns a random element of a list.
func oneOf[T any](luck *rand.Rand, list []T) T { return list[luck.IntN(len(list))] }

// members returns how many hosts are no workers. They are the first.
func (w *World) members() int { return len(w.hosts) - w.options.Workers }

// applied counts the verdicts in the log, and shows each outcome to the oracle and the clients.
func (h *hunt) applied(o *ledger.Outcome) {
	if release := o.Command.GetReleaseLock(); release.GetLost() {
		h.expiries++
		h.leases.checkExpiry(locktable.SessionID(release.Session), o.Fence)
	}
	if o.Command.GetMemberDown() != nil {
		h.downs++
	}
	h.oracle.applied(o)
	h.returns.applied(o)
	h.clients.applied(o)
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

// play plays series of faults. At some point between them come the long faults of the style.
func (h *hunt) play() {
	h.playUntil(time.Duration(h.luck.Int64N(int64(huntTime))))
	if h.style.lasting {
		kinds := []blowKind{blowFreeze, blowKill, blowPower, blowPower, blowStop, blowUnplug, blowUnplug, blowDeaf, blowMute, blowNoTCP, blowLinkCut, blowLinkTCP}
		b := h.draw(kinds)
		if last := len(h.w.hosts) - 1; last != b.host && h.w.hosts[last].isWorker() && h.luck.IntN(3) > 0 { // aim seldom picks a worker
			b.peer = b.host
			b.host = last
		}
		if slices.Equal(h.oracle.voters, []int{b.host}) { // nothing could be demanded without the only voter
			b.host, b.peer = b.peer, b.host
		}
		h.faults.begin(b, forever)
		h.awaitCue(time.Duration(h.luck.Int64N(int64(deadAfterSilence))) >> h.luck.IntN(3))
	}
	if h.style.losing {
		oneOf(h.luck, []func(){h.loseAppends, h.loseOrders})()
	}
	if h.style.repeating {
		h.playRepeats()
	}
	h.playUntil(huntTime)
}

func (h *hunt) playUntil(end moment) {
	for h.w.broken == nil && h.w.now < end {
		h.playSeries()
	}
}

// playRepeats repeats one fault at a steady rate, as a bad cable or a stalling hypervisor does. It
// strikes one machine, or whichever leads. It goes on for longer while the cluster has a duty open.
func (h *hunt) playRepeats() {
	w := h.w
	b := h.draw([]blowKind{blowFreeze, blowUnplug, oneOf(h.luck, h.style.kinds)})
	followsLeader := h.luck.IntN(3) > 0
	length := time.Second + time.Duration(h.luck.Int64N(int64(4*time.Second)))
	pause := settleTime + time.Duration(h.luck.Int64N(int64(oneOf(h.luck, []time.Duration{3 * time.Second, 3 * time.Second, 25 * time.Second}))))
	began := w.now
	least := oneOf(h.luck, []time.Duration{30 * time.Second, 30 * time.Second, 2 * time.Minute})
	for w.broken == nil && w.now-began < 4*time.Minute {
		// A crash loop suspends the bounds, and so does poor equipment.
		mayStop := b.kind.endsNode() || !h.oracle.conditions.areIdeal() || h.progress.unfinished() == ""
		if w.now-began > least && mayStop {
			return
		}
		if followsLeader && h.leader != b.host {
			b.peer = b.host
			b.host = h.leader
		}
		h.faults.begin(b, length)
		h.wait(length + pause)
	}
}

// playSeries strikes a few times, each at a cue. It then waits for the faults to end, and mostly
// for the recovery, because the oracle demands the most of a cluster that has had a rest.
func (h *hunt) playSeries() {
	length := h.strike()
	for range h.luck.IntN(h.style.maxSeries) {
		h.awaitCue(length)
		length = h.strike()
	}
	h.waitFor(h.faults.haveHealed, time.Minute)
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

// draw returns an aimed fault of one of these kinds.
func (h *hunt) draw(kinds []blowKind) blow {
	b := blow{kind: oneOf(h.luck, kinds), host: h.aim(), peer: h.aim()}
	if b.peer == b.host {
		b.peer = (b.host + 1 + h.luck.IntN(len(h.w.hosts)-1)) % len(h.w.hosts)
	}
	return b
}

// strike begins one fault, and returns its length.
func (h *hunt) strike() time.Duration {
	b := h.draw(h.style.kinds)
	if h.luck.Float64() < h.style.relapse && h.last != (blow{}) {
		b = h.last
	}
	h.last = b
	length := h.style.drawLength(h.luck)
	if h.style.busyVictims && b.host < h.w.members() {
		h.clients.burst(b.host)
		h.wait(time.Duration(h.luck.Int64N(int64(20 * time.Millisecond))))
		victim := b.host
		h.w.after(length+time.Millisecond, func() { h.clients.requestEach(victim) })
	}
	if h.style.spreading && length < core.Lease/2 && !b.kind.strikesLink() {
		h.spread(b, length)
		return length
	}
	if !b.kind.canStrikeAll() || h.luck.IntN(5) > 0 {
		h.faults.begin(b, length)
		return length
	}
	// A switch or a rack fails, or all machines are shut down. They return one after another.
	for b.host = range h.w.hosts {
		h.faults.begin(b, length+time.Duration(h.luck.Int64N(int64(returnAllowance))))
	}
	return length
}

// spread passes a fault from one machine to the next, as the rollout of an update or a bad setting does.
func (h *hunt) spread(b blow, length time.Duration) {
	h.faults.begin(b, length)
	for range h.w.hosts[1:] {
		h.wait(time.Duration(float64(length) * (0.7 + 0.4*h.luck.Float64())))
		b.host = (b.host + 1) % len(h.w.hosts)
		h.faults.begin(b, length)
	}
}

// checkRecovery checks that the cluster does its duties in spite of the faults that do not heal. It then
// repairs those, and checks that the rest of the work ends, too.
func (h *hunt) checkRecovery() {
	w := h.w
	h.clients.closed = true
	h.finish("work ends while a fault lasts", func() string {
		if w.now-h.oracle.majority > oracleInterval {
			return ""
		}
		return h.progress.unfinished()
	})
	h.faults.repairAll()
	h.finish("the cluster recovers", func() string { return cmp.Or(h.clients.unfinished(), h.progress.unfinished()) })
	h.clients.checkAnswers()
	w.referee.check("the ledger is sound", ledger.Check(w.referee.ledger))
}

// finish resumes drained machines, cancels the endless tasks, and waits until problem returns "".
func (h *hunt) finish(invariant string, problem func() string) {
	w := h.w
	end := w.now + 3*patience
	for w.broken == nil {
		h.clients.resume(h.leader)
		h.clients.cancelEndless(h.leader)
		h.wait(time.Second)
		left := problem()
		if left == "" {
			return
		}
		if w.now > end+h.progress.longestLossPause() {
			w.fail(invariant, "%s", left)
		}
	}
}
