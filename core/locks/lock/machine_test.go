package lock

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// lab is some nodes, one of which leads, one log, and clients that do what they
// are told.
type lab struct {
	fatal  func(format string, args ...any)
	now    core.Instant
	state  *ledger.State
	nodes  []*Machine
	leader int
	// cut nodes reach neither the leader nor the log.
	cut     map[int]bool
	clients map[uint64]*outside
	next    uint64
	fences  map[string]told // the highest that anybody was told, by lock
}

type told struct {
	fence core.Fence
	node  int
}

// outside is a client as it sees itself.
type outside struct {
	node    int
	name    string
	session Session
	fence   core.Fence
	until   core.Instant
	waiting bool
	lease   time.Duration // 0: core.Lease
	lines   int           // how often it was told that it holds its lock
	fault   *core.Fault
}

func newLab(nodes int, fatal func(format string, args ...any)) *lab {
	l := &lab{fatal: fatal, now: core.Instant(time.Hour), state: ledger.New(core.ClusterID{1}, "test"), cut: map[int]bool{}, clients: map[uint64]*outside{}, fences: map[string]told{}}
	for i := range nodes {
		l.nodes = append(l.nodes, l.newMachine(core.NodeID(i+1)))
	}
	l.do(0, Led{})
	return l
}

// newMachine returns the machine of a node. The lab's log applies each request at once.
func (l *lab) newMachine(self core.NodeID) *Machine {
	return New(Options{Self: self, Ledger: func() *ledger.State { return l.state }, Requested: func(Session) bool { return false }})
}

// do lets a node take a step and carries out what it wants.
func (l *lab) do(i int, ev Event) {
	for _, f := range slices.Clone(l.nodes[i].Step(l.now, ev)) {
		switch f := f.(type) {
		case Held:
			c := l.clients[f.Client]
			if last := l.fences[c.name]; f.Fence < last.fence && (c.name != LeaderName || c.node != last.node) {
				l.fatal("fence %d of %s, behind node %d, comes after %d, behind %d", f.Fence, c.name, c.node, last.fence, last.node)
			}
			l.fences[c.name] = told{max(f.Fence, l.fences[c.name].fence), c.node}
			c.fence, c.until, c.lines = f.Fence, f.Until, c.lines+1
		case Waiting:
			l.clients[f.Client].waiting = true
		case Lost:
			l.clients[f.Client].fault = f.Fault
			if c := l.clients[f.Client]; c.until > l.now && c.name != LeaderName {
				l.fatal("client %d lost %s, which it had until later: %v", f.Client, c.name, f.Fault)
			}
		case AskLease:
			if l.cut[i] {
				continue
			}
			var given [][]byte
			var fences []uint64
			for _, id := range f.Sessions {
				if l.nodes[l.leader].Renew(l.now, core.NodeID(i+1), id) {
					_, x, _ := l.state.Locks().Session(Session(id))
					given, fences = append(given, id), append(fences, x.Fence)
					if slices.ContainsFunc(f.Ready, func(ready []byte) bool { return slices.Equal(ready, id) }) {
						l.nodes[l.leader].ReportReady(l.now, id)
					}
				}
			}
			l.do(i, Leased{ID: f.ID, Sessions: given, Fences: fences})
		case Acquire:
			l.propose(i, f)
		case End:
			if !l.cut[i] {
				l.apply(f.Command)
			}
		case Verdict:
			if !l.cut[i] {
				l.apply(f.Command)
			}
		}
	}
}

func (l *lab) propose(i int, f Acquire) {
	if l.cut[i] {
		return
	}
	o := l.apply(f.Command)
	l.do(i, Answered{Session: f.Session, Fence: o.Fence, Fault: o.Fault()})
}

func (l *lab) apply(c *wire.Command) ledger.Outcome {
	out := l.state.Apply(l.state.Applied()+1, &wire.Entry{WallNanos: int64(l.now), Commands: []*wire.Command{c}})
	for i := range l.nodes {
		if !l.cut[i] {
			if c.GetAcquireLock() != nil && out[0].Locked {
				l.do(i, Began{Session: out[0].Sessions[0], Fence: out[0].Fence})
			}
			l.do(i, Changed{Sessions: out[0].Sessions})
		}
	}
	return out[0]
}

// pass lets time pass, tick by tick, and looks at whether any two clients
// believe to have what only one may.
func (l *lab) pass(d time.Duration) {
	for end := l.now.Add(d); l.now < end; {
		next := end
		for i := range l.nodes {
			next = core.Earlier(next, l.nodes[i].Next())
		}
		l.now = max(next, l.now+1)
		for i := range l.nodes {
			if l.now >= l.nodes[i].Next() {
				l.do(i, Tick{})
			}
		}
		l.check()
	}
}

func (l *lab) check() {
	held := map[string]*outside{}
	for _, c := range l.clients {
		if c.fault != nil || c.until <= l.now {
			continue
		}
		if other := held[c.name]; other != nil && (c.name != LeaderName || other.node != c.node) {
			l.fatal("at %v both node %d's client (fence %d) and node %d's (%d) have %s", l.now, other.node, other.fence, c.node, c.fence, c.name)
		}
		held[c.name] = c
	}
}

func (l *lab) open(node int, name string, wait bool) *outside {
	return l.openFor(0, node, name, wait)
}

func (l *lab) openFor(lease time.Duration, node int, name string, wait bool) *outside {
	l.next++
	c := &outside{lease: lease, node: node, name: name, session: Session{15: byte(l.next), 14: byte(l.next >> 8)}}
	if name == "" {
		c.name = LeaderName
	}
	l.clients[l.next] = c
	l.do(node, Open{Client: l.next, Session: c.session, Name: name, Wait: wait, Leader: name == "", Lease: lease})
	l.check()
	return c
}

func (l *lab) close(id uint64) {
	c := l.clients[id]
	delete(l.clients, id)
	l.do(c.node, Close{Client: id})
}

// lead has another node lead; the old one does not know it if it is cut off.
func (l *lab) lead(i int) {
	old := l.leader
	l.leader = i
	if old != i && !l.cut[old] {
		l.do(old, Deposed{})
	}
	l.do(i, Led{})
}

func has(c *outside, l *lab) bool { return c.fault == nil && c.until > l.now }

func TestWhoeverLetsGoMakesWayAtOnce(t *testing.T) {
	l := newLab(3, t.Fatalf)
	first := l.open(0, "db", true)
	second := l.open(1, "db", true)
	if !has(first, l) || !second.waiting || has(second, l) {
		t.Fatalf("the first is %+v, the second %+v", first, second)
	}
	l.close(1)
	if !has(second, l) || second.fence <= first.fence {
		t.Fatalf("the second is %+v after the first let go", second)
	}
}

func TestALeaseGoesOnWhileItIsRenewed(t *testing.T) {
	l := newLab(3, t.Fatalf)
	c := l.open(2, "db", true)
	l.pass(time.Minute)
	if !has(c, l) {
		t.Fatalf("after a minute it is %+v", c)
	}
}

func TestWhoIsCutOffLosesItBeforeAnotherGetsIt(t *testing.T) {
	l := newLab(3, t.Fatalf)
	first := l.open(2, "db", true)
	l.cut[2] = true
	second := l.open(1, "db", true)
	l.pass(core.Lease - time.Millisecond)
	if !has(first, l) || has(second, l) {
		t.Fatal("the lease ended before its time")
	}
	l.pass(core.LeaseGrace + core.LeaseEvery)
	if has(first, l) || !has(second, l) {
		t.Fatalf("the first is %+v, the second %+v", first, second)
	}
}

func TestAShortLeaseGoesOnAndEndsSooner(t *testing.T) {
	l := newLab(3, t.Fatalf)
	first := l.openFor(core.LeaseShortest, 2, "db", true)
	l.pass(time.Minute)
	if !has(first, l) {
		t.Fatalf("after a minute it is %+v", first)
	}
	l.cut[2] = true
	second := l.open(1, "db", true)
	l.pass(core.LeaseShortest * 5 / 4)
	if has(first, l) || !has(second, l) {
		t.Fatalf("the first is %+v, the second %+v", first, second)
	}
}

func TestANewLeaderWaitsForTheLeasesOfTheOld(t *testing.T) {
	l := newLab(3, t.Fatalf)
	first := l.open(2, "db", true)
	l.pass(8 * time.Second)
	l.cut[0], l.cut[2] = true, true
	l.lead(1)
	second := l.open(1, "db", true)
	l.pass(core.Lease + core.LeaseGrace + core.LeaseEvery)
	if has(first, l) || !has(second, l) {
		t.Fatalf("the first is %+v, the second %+v", first, second)
	}
}

func TestOnlyWhoLeadsRunsAsLeader(t *testing.T) {
	l := newLab(3, t.Fatalf)
	one, other := l.open(0, "", false), l.open(0, "", false)
	if !has(one, l) || !has(other, l) {
		t.Fatal("two cannot run beside each other on the node that leads")
	}
	if no := l.open(1, "", false); no.fault == nil || no.fault.Code != core.CodeNo {
		t.Fatalf("on another node it is %+v", no)
	}
	next := l.open(1, "", true)
	l.lead(1)
	if one.fault == nil || other.fault == nil || has(next, l) {
		t.Fatal("the old ones run on, or the new one has begun before they let go")
	}
	l.do(0, Close{Client: 1})
	l.pass(core.Lease + core.LeaseGrace)
	if !has(next, l) {
		t.Fatalf("it waits for nobody: %+v", next)
	}
}

func TestASessionThatNobodyComesBackToIsEnded(t *testing.T) {
	l := newLab(3, t.Fatalf)
	c := l.open(1, "db", true)
	l.nodes[1] = l.newMachine(2)
	l.do(1, Changed{})
	l.pass(strayAfter - time.Second)
	l.next++
	back := &outside{node: 1, name: "db", session: c.session}
	l.clients[l.next] = back
	delete(l.clients, 1)
	l.do(1, Open{Client: l.next, Session: c.session, Name: "db", Wait: true})
	if !has(back, l) || back.fence != c.fence {
		t.Fatalf("whoever came back to its session is %+v", back)
	}
	l.nodes[1] = l.newMachine(2)
	l.do(1, Changed{})
	l.pass(strayAfter + time.Second)
	if len(l.state.Locks().All()) > 0 {
		t.Fatal("nobody came back, and the session is there")
	}
}

func TestToComeBackIsNoLease(t *testing.T) {
	l := newLab(3, t.Fatalf)
	l.open(1, "db", true)
	l.cut[1] = true
	l.pass(core.Lease - time.Second)
	l.cut[1] = false
	l.nodes[1] = l.newMachine(2)
	l.leader = 2 // who does not lead, and renews nothing
	l.do(1, Open{Client: 1, Session: l.clients[1].session, Name: "db", Wait: true})
	l.pass(2 * time.Second)
	if has(l.clients[1], l) {
		t.Fatalf("nobody has renewed its lease, and it is %+v", l.clients[1])
	}
}

// TestNoTwoHaveOneLock draws comings and goings, cuts, new leaders and
// restarts; the laboratory looks at every tick whether two clients believe to
// have one lock, and whether fences rise.
func TestNoTwoHaveOneLock(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		l := newLab(3, rt.Fatalf)
		for range rapid.IntRange(1, 40).Draw(rt, "steps") {
			i := rapid.IntRange(0, 2).Draw(rt, "node")
			switch rapid.IntRange(0, 7).Draw(rt, "what") {
			case 0, 1:
				if !l.cut[i] || rapid.Bool().Draw(rt, "cut off") {
					lease := rapid.SampledFrom([]time.Duration{0, core.LeaseShortest, 5 * time.Second}).Draw(rt, "lease")
					l.openFor(lease, i, rapid.SampledFrom([]string{"db", "web", ""}).Draw(rt, "lock"), rapid.Bool().Draw(rt, "wait"))
				}
			case 2:
				if id := uint64(rapid.IntRange(1, 40).Draw(rt, "client")); l.clients[id] != nil {
					l.close(id)
				}
			case 3:
				if l.cut[i] = !l.cut[i]; l.cut[i] && l.leader == i {
					l.lead((i + 1) % 3)
				} else if !l.cut[i] && l.leader != i {
					l.do(i, Deposed{})
				}
			case 4:
				l.restart(i)
			default:
				l.pass(time.Duration(rapid.IntRange(1, 8000).Draw(rt, "ms")) * time.Millisecond)
			}
		}
	})
}

// restart begins a node's machine anew; half of its clients come back.
func (l *lab) restart(i int) {
	l.nodes[i] = l.newMachine(core.NodeID(i + 1))
	if l.leader == i {
		l.do(i, Led{})
	}
	for id := uint64(1); id <= l.next; id++ {
		if c := l.clients[id]; c == nil || c.node != i || c.fault != nil {
			continue
		}
		if id%2 == 0 {
			delete(l.clients, id)
			continue
		}
		c := l.clients[id]
		l.do(i, Open{Client: id, Session: c.session, Name: c.name, Wait: true, Leader: c.name == LeaderName, Lease: c.lease})
	}
}

// A restarted node does not know until when its earlier run let a client work. Whatever ends
// that client's request, the lock stays taken until then, or until the client releases it.
func TestARestartedNodeKeepsThePromiseOfItsEarlierRun(t *testing.T) {
	for name, end := range map[string]func(*lab, *outside){
		"deposed": func(l *lab, _ *outside) { l.lead(1) },
		"request failed": func(l *lab, c *outside) {
			l.do(0, Answered{Session: c.session, Fault: core.Faultf(core.CodeBusy, "too many requests")})
			l.lead(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(3, t.Fatalf)
			old, next := l.open(0, "", false), l.open(1, "", true)
			l.nodes[0] = l.newMachine(1)
			l.do(0, Led{})
			l.cut[0] = true // no renewal yet
			l.do(0, Open{Client: 1, Session: old.session, Leader: true})
			l.cut[0] = false
			end(l, old)
			l.pass(old.until.Sub(l.now) - time.Millisecond)
			if has(next, l) {
				t.Fatalf("the next has the lock at %v, and the first may work until %v", l.now, old.until)
			}
			l.pass(core.LeaseGrace + core.LeaseEvery)
			if !has(next, l) {
				t.Fatalf("the next still waits: %+v", next)
			}
		})
	}
}

// The leader has ended the session and queued it again, which this node has not applied yet.
func TestAWaitersLeaseIsNoLeaseOfAHolder(t *testing.T) {
	l := newLab(3, t.Fatalf)
	c := l.open(1, "db", true)
	m := l.newMachine(2)
	for fence, want := range []bool{false, true} {
		m.Step(l.now, Open{Client: 1, Session: c.session, Name: "db", Wait: true})
		answer := Leased{ID: m.leases.Ask(l.now), Sessions: [][]byte{c.session[:]}, Fences: []uint64{uint64(fence) * uint64(c.fence)}}
		if held := slices.ContainsFunc(m.Step(l.now, answer), func(f Effect) bool { _, is := f.(Held); return is }); held != want {
			t.Errorf("after a lease for fence %d, of %d, it is told that it holds the lock: %v", answer.Fences[0], c.fence, held)
		}
	}
}

// The votes of a restored cluster say nothing about the leaders of the cluster before it.
func TestALeaderInheritsNoLeaseAcrossARestore(t *testing.T) {
	l := newLab(1, t.Fatalf)
	l.state.Begin(^core.Epoch(0), 10, 1, 1)
	l.do(0, Led{Since: l.now.Add(-time.Minute), Inherited: 10})
	for _, want := range []bool{true, false} {
		l.now = l.now.Add(core.Lease)
		l.do(0, Tick{})
		if got := l.state.Locks().OldLeasesMayLast(); got != want {
			t.Errorf("old leases may last is %t, want %t", got, want)
		}
	}
}

func TestARemoteHolderKeepsItsLeaseWhenItsConnectionCloses(t *testing.T) {
	l := newLab(3, t.Fatalf)
	l.do(1, Changed{})
	l.pass(2 * core.Lease) // the node no longer expects clients of an earlier run
	l.next++
	remote := &outside{node: 1, name: "db", session: Session{1}}
	l.clients[l.next] = remote
	l.do(1, Open{Client: l.next, Session: remote.session, Name: "db", Wait: true, Remote: true})
	id := l.next
	waiter := l.open(2, "db", true)
	l.do(1, Close{Client: id}) // its command runs on
	l.pass(remote.until.Sub(l.now) - time.Millisecond)
	if !has(remote, l) || has(waiter, l) {
		t.Fatalf("within the lease: the remote holder is %+v and the waiter %+v, want only the first to hold", remote, waiter)
	}
	l.pass(core.Lease)
	if !has(waiter, l) {
		t.Errorf("after the lease: the waiter is %+v, want it to hold", waiter)
	}
}
