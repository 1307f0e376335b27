package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// This file is the liveness mode: some links stay broken after all other faults
// have ended, and work must finish while they do.

const (
	// runLimit is how long hb run may take on a broken local network, and
	// runTrips how many round trips are added on long links.
	runLimit = 15 * time.Second
	runTrips = 30
	// longestTrip is the longest round trip that hb supports.
	longestTrip = 600 * time.Millisecond
	// repairedAfter is how long the cluster gets to be whole after the repair.
	repairedAfter = 8 * time.Second
)

// brokenLink draws a way in which the two directions of a link are broken.
func brokenLink(luck *rand.Rand) (there, back Link) {
	ways := []Link{{NoUDP: true, NoTCP: true}, {NoUDP: true, NoTCP: true}, {NoUDP: true}, {NoTCP: true}, {Small: true}}
	there = ways[luck.IntN(len(ways))]
	if luck.IntN(3) > 0 {
		back = there
	}
	return there, back
}

// link breaks a link for longer than most faults last.
func (c *chaos) link() {
	a, b := c.victim(), c.luck.IntN(len(c.w.hosts))
	links := c.w.network.links
	if a == b || c.w.now+lastingLead > c.end || links[a][b] != (Link{}) || links[b][a] != (Link{}) {
		return
	}
	there, back := brokenLink(c.luck)
	c.w.SetLink(a, b, there)
	c.w.SetLink(b, a, back)
	c.w.after(min(4*c.lasting(), c.end-lastingLead-c.w.now), func() {
		c.w.SetLink(a, b, Link{})
		c.w.SetLink(b, a, Link{})
	})
}

// lastingLead is how long before the end of the other faults the lasting ones begin at most.
const lastingLead = 8 * time.Second

// lasting is the faults that stay in one run.
type lasting struct {
	w    *World
	luck *rand.Rand
	// outcast is a host that may lose its last link once the cluster is whole, or -1.
	outcast, hub int
}

// planLasting has some links break for good shortly before quiet. It returns nil
// in a run without lasting faults.
func (w *World) planLasting(quiet moment) *lasting {
	luck := w.chance("lasting")
	if luck.IntN(100) >= w.options.Lasting || len(w.hosts) < 3 || w.options.Quiet < runLimit {
		return nil
	}
	order := luck.Perm(len(w.hosts))
	l := &lasting{w: w, luck: luck, hub: order[0], outcast: -1}
	w.after(quiet-time.Duration(luck.Int64N(int64(lastingLead))), l.strike)
	if luck.IntN(4) == 0 {
		w.after(w.options.Time, func() { l.castOut(order[1]) })
	}
	return l
}

// strike makes links long, lossy or broken. Those of the hub stay usable, so
// that every host is at most one relay from every other.
func (l *lasting) strike() {
	w, luck := l.w, l.luck
	var base Link
	broken := luck.Float64()
	switch luck.IntN(6) {
	case 0:
		base.Delay, broken = time.Duration(luck.Int64N(int64(longestTrip/2))), 0
	case 1:
		base.Delay = time.Duration(luck.Int64N(int64(longestTrip / 4))) // a relay doubles it
	case 2:
		base.Loss = 0.1 * luck.Float64()
	}
	for a := range w.hosts {
		for b := range a {
			var there, back Link
			if a != l.hub && b != l.hub && luck.Float64() < broken {
				there, back = brokenLink(luck)
			}
			there.Delay, there.Loss, back.Delay, back.Loss = base.Delay, base.Loss, base.Delay, base.Loss
			w.SetLink(a, b, there)
			w.SetLink(b, a, back)
		}
	}
}

// castOut breaks the hub's link to one host, if the voters can do without any one of them.
func (l *lasting) castOut(i int) {
	w := l.w
	if leader := w.Leader(); leader < 0 || len(w.Node(leader).Part().Voters) < 3 || w.Node(leader).Part().Joint {
		return
	}
	there, back := brokenLink(l.luck)
	there.Delay, back.Delay = w.network.links[l.hub][i].Delay, w.network.links[i][l.hub].Delay
	w.SetLink(l.hub, i, there)
	w.SetLink(i, l.hub, back)
	l.outcast = i
}

// judgeAndRepair checks that the cluster works with its lasting faults, and then ends them.
func (l *lasting) judgeAndRepair() {
	if l == nil {
		return
	}
	w := l.w
	if l.pass(time.Millisecond); l.outcast >= 0 {
		l.pass(runLimit)
		l.awaitRollingRuns()
	} else {
		l.awaitTasks()
	}
	stalled := l.outcast < 0 && w.network.longestTrip() == 0 && !w.network.lossy() && l.luck.IntN(3) == 0
	if stalled {
		w.StallRunner(l.luck.IntN(len(w.hosts)), runLimit)
	}
	w.CheckLiveness()
	for a := range w.hosts {
		for b := range w.hosts {
			w.network.links[a][b] = Link{}
		}
	}
	if l.pass(repairedAfter); stalled {
		l.pass(runLimit)
	}
}

// pass lets time pass. The world keeps a broken invariant for the end of the run.
func (l *lasting) pass(d time.Duration) { _ = l.w.For(d) }

// awaitTasks checks that all tasks end while the faults last, except for rolling
// runs that must not take the hub away. Those have to end after the repair.
func (l *lasting) awaitTasks() {
	w := l.w
	if w.awaitIdle(patience + runTrips*w.network.longestTrip()) {
		return
	}
	var excused []core.TaskID
	if l.hubNeeded() {
		w.crowd.tasks = slices.DeleteFunc(w.crowd.tasks, func(id core.TaskID) bool {
			rolling := w.referee.task(id).GetSpec().GetTurns() != nil
			if rolling {
				excused = append(excused, id)
			}
			return rolling
		})
	}
	w.eachEnded()
	w.crowd.tasks = append(w.crowd.tasks, excused...)
}

// awaitRollingRuns lets the rolling runs go as far as they can without the outcast. Each hands
// the leadership over once, which must not be taken for an unstable leader.
func (l *lasting) awaitRollingRuns() {
	w := l.w
	rolling := func(id core.TaskID) bool {
		t := w.referee.task(id)
		return t.GetSpec().GetTurns() != nil && !ledger.IsFinal(t.Status)
	}
	for end := w.now + patience; w.broken == nil && w.now < end && slices.ContainsFunc(w.crowd.tasks, rolling); {
		l.pass(time.Second)
	}
}

// hubNeeded reports whether the voters have no majority without the hub.
func (l *lasting) hubNeeded() bool {
	w := l.w
	if w.Leader() < 0 {
		return false
	}
	voters := w.Node(w.Leader()).Part().Voters
	votes := func(i int) bool {
		return i != l.hub && w.hosts[i].up() && slices.Contains(voters, w.Node(i).Part().Raft)
	}
	direct := func(a, b int) bool { return a != l.hub && b != l.hub && w.network.sound(a, b) }
	for a := range w.hosts {
		reached := 0
		for b := range w.hosts {
			if votes(a) && votes(b) && (a == b || direct(a, b)) {
				reached++
			}
		}
		if reached > len(voters)/2 {
			return false
		}
	}
	return len(voters) > 2
}

// CheckLiveness checks a cluster whose only faults are those of its links and runners, and in
// which some member reaches a majority of the voters:
//
//   - there is one leader, and it stays unless it hands over so that its vote can move;
//   - hb run succeeds in time on every member at most one relay from the leader;
//   - every other member tells its client why not;
//   - no member that works calls itself healthy while a link between voters is broken.
func (w *World) CheckLiveness() {
	if w.broken != nil {
		return
	}
	n := w.network
	limit := runLimit + runTrips*n.longestTrip()
	runs := make([]*runCall, len(w.hosts))
	for i := range w.hosts {
		runs[i] = w.startRun(i)
	}
	term := w.referee.leaders.latest
	_ = w.Until(func() bool { // late runs are reported one by one below
		return !slices.ContainsFunc(runs, func(r *runCall) bool { return r.task == nil && (r.told == nil || w.near(r.host)) })
	}, limit)
	leader := w.Leader()
	for term < w.referee.leaders.latest && w.handedOver(term) {
		term++
	}
	if leader < 0 || w.referee.leaders.latest != term && !n.lossy() {
		w.fail("one leader stays while faults last", "term %d has followed %d; host %d leads", w.referee.leaders.latest, term, leader)
		return
	}
	for _, r := range runs {
		r.stop()
		r.judge(limit)
	}
	w.checkHealthTold()
}

// handedOver reports whether the leader of a term has said that it hands over for its vote to move.
func (w *World) handedOver(term uint64) bool {
	said := func(line string) bool {
		return strings.HasPrefix(line, fmt.Sprintf("the leader of term %d hands over", term))
	}
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return slices.ContainsFunc(h.lines, said) })
}

// near reports whether a host is at most one relay from the leader, and takes part in gossip.
func (w *World) near(i int) bool {
	leader := w.Leader()
	return leader >= 0 && w.network.within(leader, i, w.network.sound)
}

// sound reports whether everything passes between two hosts.
func (n *network) sound(a, b int) bool {
	there, back := n.links[a][b], n.links[b][a]
	return !there.NoUDP && !back.NoUDP && n.calls(n.w.hosts[a], n.w.hosts[b])
}

// within reports whether at most one host stands between two on links that are good.
func (n *network) within(a, b int, good func(a, b int) bool) bool {
	for via := range n.w.hosts {
		if (via == a || good(a, via)) && (via == b || good(via, b)) {
			return true
		}
	}
	return false
}

func (n *network) longestTrip() (longest time.Duration) {
	for _, a := range n.w.hosts {
		for _, b := range n.w.hosts {
			longest = max(longest, n.roundTrip(a, b))
		}
	}
	return longest
}

func (n *network) lossy() bool {
	return slices.ContainsFunc(slices.Concat(n.links...), func(l Link) bool { return l.Loss > 0 })
}

// checkHealthTold checks that a broken link between voters is not hidden. One that
// only loses large packets shows once it has had to carry one.
func (w *World) checkHealthTold() {
	const probedWithin = 5 * time.Second // the links of a new voter
	if left := w.referee.reconfigured + probedWithin - w.now; left > 0 {
		_ = w.Until(func() bool { return w.now >= w.referee.reconfigured+probedWithin && w.Leader() >= 0 }, patience)
	}
	if w.broken != nil {
		return
	}
	voters := w.Node(w.Leader()).Part().Voters
	votes := func(i int) bool { return slices.Contains(voters, w.Node(i).Part().Raft) }
	cut := ""
	for a, row := range w.network.links {
		for b, l := range row {
			if votes(a) && votes(b) && (l.NoTCP || l.NoUDP && (a == w.Leader() || b == w.Leader())) {
				cut = fmt.Sprintf("%s to %s", w.hosts[a].name, w.hosts[b].name)
			}
		}
	}
	for i, answer := range w.askAll(status.Get{}) {
		if s, _ := answer.(status.View); cut != "" && s.Health == "healthy" && w.near(i) {
			w.fail("a broken link between voters is told", "%s says healthy; the link from %s is broken", w.hosts[i].name, cut)
		}
	}
}

// runCall is one hb run: it submits a task, and follows its output to the end.
type runCall struct {
	w      *World
	host   int
	call   *Call
	output []byte
	task   *wire.Task  // when it has ended
	told   *core.Fault // the last refusal
	over   bool
}

func (w *World) startRun(host int) *runCall {
	r := &runCall{w: w, host: host}
	id := w.mintTask()
	spec := &wire.Spec{Name: "live", Argv: []string{Work, "100ms", "out=hello"}, Priority: 1}
	r.ask(tasks.Submit{Task: id, Spec: spec}, func(*Call) {
		r.ask(tasks.FollowOutput{Task: id, Follow: true}, func(c *Call) {
			r.output = nil
			for _, reply := range c.Replies {
				if o, ok := reply.(tasks.Output); ok {
					r.output = append(r.output, o.Data...)
				}
			}
			r.task, _ = c.Answer().(*wire.Task)
		})
	})
	return r
}

// ask repeats a request until it is not refused, as the command line does.
func (r *runCall) ask(body node.Request, then func(*Call)) {
	if r.over {
		return
	}
	r.call = r.w.ask(r.w.hosts[r.host], body, func(c *Call) {
		if c.Lost || c.Fault() != nil {
			r.told = c.Fault()
			r.w.after(think, func() { r.ask(body, then) })
			return
		}
		then(c)
	})
}

func (r *runCall) stop() {
	if r.over = true; !r.call.Done {
		told := r.told
		r.w.leave(r.call)
		r.told = told
	}
}

func (r *runCall) judge(limit time.Duration) {
	w, name := r.w, r.w.hosts[r.host].name
	switch {
	case r.task == nil && w.near(r.host):
		w.fail("work finishes while faults last", "hb run on %s is at its %T after %s; it was told: %v", name, r.call.Body, limit, r.told)
	case r.task == nil && r.told == nil:
		w.fail("a client is told why its work cannot finish", "hb run on %s is at its %T after %s", name, r.call.Body, limit)
	case r.task == nil:
	case r.task.Status != ledger.Succeeded:
		w.fail("work finishes while faults last", "the task of %s has ended as %s: %s", name, r.task.Status, r.task.Reason)
	case !bytes.Contains(r.output, []byte("hello")):
		ran := core.NodeID(r.task.Attempts[len(r.task.Attempts)-1].Node)
		at := slices.IndexFunc(w.hosts, func(h *host) bool { return h.identity() == ran })
		if w.network.within(r.host, at, w.network.sound) {
			w.fail("output arrives while faults last", "%s got %q of a task that ran on %s", name, r.output, w.hosts[at].name)
		}
	}
}
