package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/replog"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/values"
	"hb/core/wire"
)

// The longest times of a recovery on a local network, as hb-guarantees(7) states them.
const (
	writeAfterSilence = 1500 * time.Millisecond
	writeAfterKill    = 500 * time.Millisecond
	deadAfterSilence  = 5500 * time.Millisecond
	deadAfterKill     = time.Second
	downAfterDead     = 500 * time.Millisecond
	writeAfterReturn  = 1500 * time.Millisecond
)

// failoverPoll is how often the clients of a failover drill write, and list the members.
const failoverPoll = 50 * time.Millisecond

// drillFailures is how many machines fail in one drill.
const drillFailures = 6

// A failure is a way to lose one machine.
type failure string

const (
	failPower  failure = "power cut"
	failCable  failure = "cut cable"
	failFreeze failure = "freeze"
	failKill   failure = "kill"
)

// A failovers drill fails one machine after another, and bounds the time of each recovery.
type failovers struct {
	w    *World
	luck *rand.Rand
	// recovered is when the cluster recovered from the last failure, or must have. The bounds for
	// a failure that comes earlier count from then.
	recovered moment
	story     []string
}

// failoverDrill plays the failures of a seed, and adds its hash and marks to r.
func failoverDrill(o Options, r *Report) error {
	luck := chance(o.Seed, "failovers")
	size := [][2]int{{3, 3}, {3, 3}, {5, 3}, {5, 5}}[luck.IntN(4)]
	w := New(Options{
		Seed: o.Seed, Nodes: size[0], Voters: size[1], Sealed: o.Sealed,
		Net: Network{Jitter: 100 * time.Microsecond << luck.IntN(5)}, Disk: Storage{Sync: 300 * time.Microsecond << luck.IntN(5)},
		Log: replog.Limits{SnapshotEntries: 10_000}, Trace: o.Trace, hashed: o.hashed,
	})
	defer w.Close()
	w.marks = r.Marks
	d := startFailovers(w, luck)
	for i := 0; i < drillFailures && w.broken == nil; i++ {
		d.playRandom()
	}
	r.Hash, r.Marks = r.Hash^w.Hash(), w.marks
	if w.broken != nil {
		w.broken.Replay = replayCommand(o.withDefaults())
	}
	return w.Err()
}

// startFailovers starts all hosts, and waits until they are a cluster.
func startFailovers(w *World, luck *rand.Rand) *failovers {
	w.Start(len(w.hosts))
	formed := []node.Condition{{Kind: "ready"}, {Kind: "members", N: uint64(len(w.hosts))}, {Kind: "voters", N: uint64(w.options.Voters)}}
	for i := range w.hosts {
		w.insist(i, status.Await{Conditions: formed})
	}
	d := &failovers{w: w, luck: luck}
	d.wait(3 * time.Second)
	return d
}

// playRandom plays one failure, mostly of the leader.
func (d *failovers) playRandom() {
	victim := d.w.Leader()
	if victim < 0 || d.luck.IntN(3) == 0 {
		victim = d.luck.IntN(len(d.w.hosts))
	}
	d.play(victim)
}

// play fails a machine in a random way, and repairs it. It returns at some moment during the
// recovery or soon after it.
func (d *failovers) play(victim int) {
	kind := []failure{failPower, failCable, failFreeze, failKill}[d.luck.IntN(4)]
	d.fail(victim, kind)
	d.wait(d.upTo(4 * time.Second))
	d.repair(victim, kind)
	if d.luck.IntN(4) == 0 {
		d.wait(d.upTo(writeAfterReturn >> d.luck.IntN(8)))
		return
	}
	d.awaitReturn(victim)
	d.wait(d.upTo(4 * time.Second >> d.luck.IntN(8)))
}

func (d *failovers) upTo(most time.Duration) time.Duration {
	return time.Duration(d.luck.Int64N(int64(most)))
}

func (d *failovers) wait(pause time.Duration) { d.w.advance(func() bool { return false }, pause) }

// fail fails a machine, and checks how soon the others write, call it dead and have it down.
func (d *failovers) fail(victim int, kind failure) {
	w := d.w
	d.note(victim, string(kind))
	survivors := d.hostsBut(victim)
	writeLimit, deadLimit := writeAfterSilence, deadAfterSilence
	if kind == failKill {
		writeLimit, deadLimit = writeAfterKill, deadAfterKill
	}
	d.strike(victim, kind)
	since, single := max(w.now, d.recovered), w.now >= d.recovered
	d.within("a write succeeds", since, writeLimit, d.writer(survivors))
	d.within("all call the member dead", since, deadLimit, func() bool {
		return d.allSee(survivors, func(m status.MemberView) bool { return m.Name != w.hosts[victim].name || m.Status == core.Dead })
	})
	dead := w.now
	if !single { // the member that is coming back may yet have to confirm the death
		dead = since + deadLimit
	}
	d.within("the log has the dead member down", dead, downAfterDead, func() bool {
		m, _ := w.referee.ledger.Directory().Member(w.referee.who[victim])
		return m.GetState() == directory.Down
	})
}

// strike fails a machine.
func (d *failovers) strike(victim int, kind failure) {
	switch kind {
	case failPower:
		d.w.PowerCut(victim)
	case failCable:
		d.w.Partition([]int{victim}, d.hostsBut(victim))
	case failFreeze:
		d.w.Pause(victim, time.Hour)
	case failKill:
		d.w.Kill(victim)
	}
}

// repair ends a failure.
func (d *failovers) repair(victim int, kind failure) {
	d.note(victim, "return")
	switch kind {
	case failCable:
		d.w.Heal()
	case failFreeze:
		d.w.hosts[victim].resume()
	default:
		d.w.Restart(victim)
	}
	d.recovered = d.w.now + writeAfterReturn
}

// awaitReturn checks how soon a repaired member takes writes, and waits until all see each other.
func (d *failovers) awaitReturn(victim int) {
	since := d.w.now
	set := d.setter(victim)
	d.within("a member that is back takes writes", since, writeAfterReturn, d.writer([]int{victim}))
	d.within("a single hb set on it succeeds", since, writeAfterReturn, set)
	d.within("all see each other again", since, writeAfterReturn, func() bool {
		return d.allSee(d.hostsBut(-1), func(m status.MemberView) bool { return m.Status == core.Alive })
	})
	d.recovered = d.w.now
}

// within polls a condition, which must hold no later than limit after since.
func (d *failovers) within(what string, since moment, limit time.Duration, holds func() bool) {
	w := d.w
	for w.broken == nil && !holds() && w.now-since < time.Minute {
		step := failoverPoll
		if left := since + limit - w.now; left > 0 {
			step = min(step, left)
		}
		d.wait(step)
	}
	if took := w.now - since; took > limit {
		w.fail("every recovery is quick", "%s after %v, want at most %v; %d members, %d voters: %q",
			what, took, limit, len(w.hosts), w.options.Voters, d.story[max(0, len(d.story)-3):])
	}
}

// writer returns a condition that holds once a write has succeeded. Until then, each call begins
// another on one of the hosts.
func (d *failovers) writer(hosts []int) func() bool {
	written := false
	return func() bool {
		if !written {
			d.w.ask(d.w.hosts[hosts[d.luck.IntN(len(hosts))]], node.AppendNote{Text: []byte("x")}, func(c *Call) {
				_, ok := c.Answer().(node.Appended)
				written = written || ok
			})
		}
		return written
	}
}

// setter sets a value on a host, and returns a condition that holds once that has succeeded. Unlike
// a writer it does not try again meanwhile, and its answer waits until the host has the entry.
func (d *failovers) setter(host int) func() bool {
	call := d.w.Ask(host, values.Set{Command: &wire.SetValue{Key: "drill", Value: []byte("x")}})
	return func() bool { return call.Done && call.Fault() == nil }
}

// allSee reports whether each of the hosts lists all members, and only such as pass a test.
func (d *failovers) allSee(hosts []int, passes func(status.MemberView) bool) bool {
	for _, i := range hosts {
		c := d.w.Ask(i, status.GetMembers{})
		d.w.advance(func() bool { return c.Done }, 0)
		view, _ := c.Answer().(status.MembersView)
		if len(view.Members) < len(d.w.hosts) || slices.ContainsFunc(view.Members, func(m status.MemberView) bool { return !passes(m) }) {
			return false
		}
	}
	return true
}

func (d *failovers) hostsBut(excluded int) (hosts []int) {
	for i := range d.w.hosts {
		if i != excluded {
			hosts = append(hosts, i)
		}
	}
	return hosts
}

// note adds to the story that a violation tells.
func (d *failovers) note(host int, what string) {
	h := d.w.hosts[host]
	name := h.name
	if d.w.Leader() == host {
		name = "leader " + name
	}
	d.w.trace.note(h, "drill: %s", what)
	d.story = append(d.story, fmt.Sprintf("%v: %s of %s", d.w.now.Round(time.Millisecond), what, name))
}
