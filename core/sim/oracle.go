package sim

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// The times of hb-guarantees(7) by which the oracle judges.
const (
	// A member has returnAllowance to return after an outage of at least sureOutage.
	returnAllowance = 3 * time.Second
	sureOutage      = 3 * time.Second
	// noticeable is the shortest silence for which a member may be put down.
	noticeable = time.Second
	// recoveryTime is for how long after its end a fault may still have consequences.
	recoveryTime = 3 * time.Second
	// leasePerFault is the lease that outlasts one fault of another machine or of a link.
	leasePerFault = 2500 * time.Millisecond
	// unsteadyMemory is how long ago the faults of a member may be that make it unsteady.
	unsteadyMemory = 30 * time.Second
)

// oracleInterval is how often the oracle looks at the world.
const oracleInterval = 25 * time.Millisecond

// An oracle fails a run in which a healthy machine is put down, or loses a task or a lock. A machine
// is healthy while it runs and reaches a majority. The oracle knows that from the faults alone, and
// asks the nodes only who votes and who leads.
type oracle struct {
	w        *World
	faults   *faultSet
	voters   []int
	majority moment // when there last was one
	repaired moment // when one last came back after a sure outage
	machines []machineHealth
	requeued map[uint64]bool // the fences of the attempts that were judged when the log gave them up
}

// machineHealth is what the oracle knows of one machine.
type machineHealth struct {
	healthy, unhealthy moment        // when it last was so
	down               moment        // when the log last had it down
	excuse             time.Duration // for how much more time with a majority it may be put down
}

func startOracle(w *World, faults *faultSet) *oracle {
	o := &oracle{w: w, faults: faults, majority: w.now, machines: make([]machineHealth, len(w.hosts)), requeued: map[uint64]bool{}}
	faults.onChange = func() { o.sample(0) } // a fault or a majority may last less than oracleInterval
	o.look()
	return o
}

// runs reports whether a host's node runs.
func (o *oracle) runs(host int) bool {
	return !o.faults.has(host, blowFreeze, blowKill, blowPower, blowRestart)
}

// connected reports whether two hosts run, and have a sound link.
func (o *oracle) connected(a, b int) bool {
	links := o.w.network.links
	return o.runs(a) && o.runs(b) && links[a][b] == Link{} && links[b][a] == Link{}
}

// reaches reports whether a host has a path to a member. Only members use relays.
func (o *oracle) reaches(from, to int) bool {
	for relay := range o.w.members() {
		if o.connected(from, relay) && o.connected(relay, to) && (relay == to || from < o.w.members()) {
			return true
		}
	}
	return false
}

// canLead reports whether a voter has paths to a majority.
func (o *oracle) canLead(host int) bool {
	n := 0
	for _, voter := range o.voters {
		if o.reaches(host, voter) {
			n++
		}
	}
	return 2*n > len(o.voters)
}

// findVoters takes the voters from the running member that has applied the most.
func (o *oracle) findVoters() {
	hosts := o.w.hosts[:o.w.members()]
	for _, h := range hosts {
		h.look()
	}
	best := slices.MaxFunc(hosts, func(a, b *host) int { return int(a.part.Applied) - int(b.part.Applied) })
	o.voters = o.voters[:0]
	for _, h := range hosts {
		if slices.Contains(best.part.Voters, h.part.Raft) {
			o.voters = append(o.voters, h.i)
		}
	}
}

// look records which machines are healthy, now and from now on.
func (o *oracle) look() {
	o.w.after(oracleInterval, o.look)
	o.sample(oracleInterval)
}

// sample records which machines are healthy, and takes the elapsed time off their excuses.
func (o *oracle) sample(elapsed time.Duration) {
	w := o.w
	o.findVoters()
	leaders := slices.DeleteFunc(slices.Clone(o.voters), func(host int) bool { return !o.canLead(host) })
	if slices.Contains(leaders, w.Leader()) {
		leaders = []int{w.Leader()}
	}
	if len(leaders) > 0 {
		if w.now-o.majority >= sureOutage {
			o.repaired = w.now
		}
		o.majority = w.now
	}
	// A hung disk or a slow link can hold a verdict up, so its excuse must last.
	stalled := slices.ContainsFunc(o.faults.active, blow.slowsTheLog)
	for host := range o.machines {
		m := &o.machines[host]
		if !w.isUp(host) {
			m.down = w.now
		}
		if slices.ContainsFunc(leaders, func(leader int) bool { return o.reaches(host, leader) }) {
			m.healthy = w.now
			if !stalled {
				m.excuse -= elapsed
			}
			continue
		}
		m.unhealthy = w.now
		if o.mayGoDown(host) || stalled && w.now-m.healthy >= noticeable {
			m.excuse = recoveryTime
		}
	}
}

func (b blow) slowsTheLog() bool { return b.kind == blowDisk || b.kind == blowLinkDelay }

// mayGoDown reports whether a machine that is not healthy gives a majority cause to put it down.
func (o *oracle) mayGoDown(host int) bool {
	now := o.w.now
	healthy := o.machines[host].healthy
	// A leader may hear a node in the last second of an outage, or read its old packets as it thaws.
	thawed := slices.ContainsFunc(o.faults.since(now-recoveryTime), func(b blow) bool { return b.kind == blowFreeze })
	heardSinceOutage := func(b blow) bool {
		return b.host == host && b.kind == blowKill && (thawed || now-b.begin < noticeable)
	}
	switch {
	case o.faults.has(host, blowRestart): // it says so itself
		return true
	case slices.ContainsFunc(o.faults.active, heardSinceOutage):
		// The majority may be newer than the last look. If the kill has ended it, the leader does not know yet.
		return now-o.majority < noticeable || slices.ContainsFunc(o.voters, o.canLead)
	case now-o.majority > oracleInterval:
		return false
	case healthy < o.repaired && now-o.repaired < returnAllowance:
		return false
	}
	return now-healthy >= noticeable || o.faults.has(host, blowKill, blowPower)
}

// applied judges what a command has done to machines and tasks.
func (o *oracle) applied(out *ledger.Outcome) {
	for _, m := range out.Members {
		if out.Command.GetMemberDown() != nil && m.State == directory.Down {
			o.judgeDown(m)
		}
	}
	if out.Verdict != nil {
		return
	}
	if requeue := out.Command.GetRequeue(); requeue != nil {
		o.requeued[requeue.Fence] = true
		o.judgeLoss(core.Fence(requeue.Fence), requeue.Reason)
	}
	finish := out.Command.GetFinish()
	killed := finish.GetResult().GetLost() || finish.GetResult().GetSignal() != 0
	if killed && !o.requeued[finish.Fence] {
		o.judgeLoss(core.Fence(finish.Fence), finish.Result.Error)
	}
}

func (o *oracle) judgeDown(row *wire.Agreed) {
	now := o.w.now
	host := o.w.hostOfNode(row.Row.Id)
	m := &o.machines[host]
	m.down = now
	o.faults.tell("%s is put down (%s)", row.Row.Name, row.Reason)
	switch {
	case m.excuse > 0, !o.runs(host) && o.mayGoDown(host):
	case (row.Reason == ledger.Unsteady || directory.IsWorker(row)) && now-m.unhealthy < unsteadyMemory:
	default:
		o.w.fail("a healthy machine stays up", "%s is put down (%s); it was last cut off at %v", row.Row.Name, row.Reason, m.unhealthy)
	}
}

// judgeLoss judges an attempt that was ended or given up.
func (o *oracle) judgeLoss(fence core.Fence, why string) {
	k := o.w.referee.runs.runs[fence]
	if k == nil { // it never started
		return
	}
	began := k.begin - recoveryTime
	ended := func(b blow) bool { return b.host == k.host && b.kind.endsNode() }
	switch {
	case o.machines[k.host].down >= began, slices.ContainsFunc(o.faults.since(began), ended):
	case o.machines[k.host].excuse > 0: // it could have been put down
	case k.Spec.Leased() && o.mayExpire(k.host, core.Lease, began):
	default:
		o.w.fail("a healthy machine keeps its tasks", "n%d loses task %s, which began at %v: %s", k.host+1, k.Task, k.begin, why)
	}
}

// judgeExpiry judges a holder that has had to give up its lock.
func (o *oracle) judgeExpiry(k *holder, why string) {
	lease := core.Scaled(core.Lease, k.options.Lease)
	if !o.mayExpire(k.host, lease, o.w.now-lease-recoveryTime) {
		o.w.fail("a healthy holder keeps its lock", "n%d loses %s, with a lease of %v: %s", k.host+1, k.ask.Name, lease, why)
	}
}

// mayExpire reports whether what has happened since a moment may cost a host a lease.
func (o *oracle) mayExpire(host int, lease time.Duration, since moment) bool {
	faults := o.faults.since(since)
	switch {
	case o.machines[host].unhealthy >= since:
		return true
	case len(faults) == 1: // even a hung disk costs no lease, unless there is an election
		return faults[0].kind == blowLinkDelay || o.w.hosts[host].isWorker()
	}
	return slices.ContainsFunc(faults, blow.slowsTheLog) || time.Duration(len(faults))*leasePerFault > lease
}

// isUp reports whether the log has a host's machine up.
func (w *World) isUp(host int) bool {
	m, _ := w.referee.ledger.Directory().Member(w.referee.who[host])
	return m.GetState() == directory.Up
}
