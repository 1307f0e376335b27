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
	// Further outages suspend that time by at most the longest of them plus maxSuspension.
	maxSuspension = 30 * time.Second
	// shortestSilence is the silence after which a member may be called dead, by a fast clock. A member
	// whose fault has ended stays silent until its next probe, for up to a period.
	shortestSilence = 3500 * time.Millisecond * 39 / 40
	period          = time.Second
	// recoveryTime is for how long after its end a fault may still have consequences.
	recoveryTime = 3 * time.Second
	// leasePerFault is the lease that outlasts one fault of another machine or of a link.
	leasePerFault = 2500 * time.Millisecond
	// unsteadyMemory is how long ago the faults of a member may be that make it unsteady. It must
	// go unaccused for 30 s, and an accusation can come a little after its cause.
	unsteadyMemory = 30*time.Second + recoveryTime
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
	lingered moment // when a voter that is stopping last ran, and may have completed one
	repaired moment // when one last came back after a sure outage
	machines []machineHealth
	requeued map[uint64]bool // the fences of the attempts that were judged when the log gave them up

	term          uint64 // of the latest leader
	elected       moment // when that term was first seen
	handOverUntil moment // a leader that was drained may hand over until then
	leaderless    moment // when there last was no leader that runs and has a majority
	conditions    huntConditions
	disturbed     moment              // when a fault last began or ended, a drain moved the leader, or no majority could work
	losses        map[core.TaskID]int // how often each task was taken from its machine
	excuses       Excuses
}

// machineHealth is what the oracle knows of one machine.
type machineHealth struct {
	healthy, unhealthy moment        // when it last was so
	excuse             time.Duration // for how much more time with a majority it may be put down
	cause              excuse        // and why
	silentSince        moment        // when that silence began
	led                moment        // when it last led
	allowance          allowance
	cutOff             []span // the times in which it was not healthy
	isCutOff           bool

	missed uint64 // the end of the log when it was last cut off
	behind moment // when it last lacked some of that

	downs       int    // how often the log has put it down
	wentDown    moment // when it last did so
	givenUp     moment // when it last had been down for long enough to lose its tasks
	givenUpOnce moment // the same for tasks with --once
	evicted     uint64 // the last index at which a drain had its tasks ended
	unfitUntil  moment // it may get no tasks, because it has not started one
}

// An allowance is the time that a silent machine has to return after an outage.
type allowance struct {
	began        moment        // the first repair that the machine has missed, or 0
	sum, longest time.Duration // of the further outages
}

// addOutage records an outage that has just ended.
func (a *allowance) addOutage(now moment, length time.Duration) {
	if a.began == 0 {
		a.began = now
		return
	}
	a.sum += length
	a.longest = max(a.longest, length)
}

// used returns how much of the allowance has passed.
func (a allowance) used(now moment) time.Duration {
	return now - a.began - min(a.sum, a.longest+maxSuspension)
}

// A span is a period of time.
type span struct{ begin, end moment }

func (s span) length() time.Duration { return s.end - s.begin }

// setCutOff records whether the machine is cut off now.
func (m *machineHealth) setCutOff(now moment, is bool) {
	switch {
	case m.isCutOff:
		m.cutOff[len(m.cutOff)-1].end = now
	case is:
		m.cutOff = append(m.cutOff, span{now, now})
	}
	m.isCutOff = is
}

// cutOffSince returns for how long the machine has not been healthy since a moment.
func (m *machineHealth) cutOffSince(since moment) (sum time.Duration) {
	for _, s := range m.cutOff {
		sum += max(0, s.end-max(s.begin, since))
	}
	return sum
}

// cutOffFrom returns since when a machine has been cut off, but for pauses that are shorter than a period.
func (m *machineHealth) cutOffFrom() moment {
	i := len(m.cutOff) - 1
	for i > 0 && m.cutOff[i].begin-m.cutOff[i-1].end < period {
		i--
	}
	return m.cutOff[i].begin
}

// noteDown records that the log has the machine down now.
func (m *machineHealth) noteDown(now moment, reason string) {
	down := now - m.wentDown + time.Second // the leader's clock may be fast
	if reason == ledger.Restart && down < restartWait {
		return
	}
	m.givenUp = now
	if down >= onceWait {
		m.givenUpOnce = now
	}
}

func startOracle(w *World, faults *faultSet, conditions huntConditions) *oracle {
	o := &oracle{w: w, faults: faults, majority: w.now, machines: make([]machineHealth, len(w.hosts)), requeued: map[uint64]bool{}}
	o.conditions = conditions
	o.losses = map[core.TaskID]int{}
	o.excuses = Excuses{}
	faults.onChange = func() {
		o.disturbed = w.now
		o.sample(0) // a fault or a majority may last less than oracleInterval
	}
	o.look()
	return o
}

// runs reports whether a host's node runs.
func (o *oracle) runs(host int) bool {
	return !o.faults.has(host, blowFreeze, blowKill, blowPower, blowStop, blowRestart)
}

// lingers reports whether a host's node was told to stop, and still waits for its tasks.
func (o *oracle) lingers(host int) bool {
	return o.faults.has(host, blowStop, blowRestart) && o.w.hosts[host].up()
}

// isHealthy reports whether a host runs and reaches a majority.
func (o *oracle) isHealthy(host int) bool { return !o.machines[host].isCutOff }

// hasFailed reports whether a fault of its own keeps a host from the majority.
func (o *oracle) hasFailed(host int) bool {
	isIsolated := o.faults.has(host, blowFreeze, blowUnplug, blowDeaf, blowMute, blowNoTCP)
	return !o.isHealthy(host) && (isIsolated || !o.w.hosts[host].up())
}

// connected reports whether two hosts run, and have a sound link.
func (o *oracle) connected(a, b int) bool {
	links := o.w.network.links
	return o.runs(a) && o.runs(b) && links[a][b] == Link{} && links[b][a] == Link{}
}

// reaches reports whether a host has a path to a member, directly or through another.
func (o *oracle) reaches(from, to int) bool {
	for relay := range o.w.members() {
		if o.connected(from, relay) && o.connected(relay, to) {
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
		o.noteMajority()
	}
	o.noteLeader()
	if slices.ContainsFunc(o.voters, o.lingers) {
		o.lingered = w.now
	}
	// A hung disk or a slow link can hold a verdict up, so its excuse must last.
	stalled := slices.ContainsFunc(o.faults.active, blow.slowsTheLog)
	o.noteHandOver()
	if stalled || len(leaders) == 0 {
		o.disturbed = w.now
	}
	for host := range o.machines {
		m := &o.machines[host]
		if row := w.rowOf(host); row.GetState() == directory.Down {
			m.noteDown(w.now, row.Reason)
		}
		healthy := slices.ContainsFunc(leaders, func(leader int) bool { return o.reaches(host, leader) })
		m.setCutOff(w.now, !healthy)
		if healthy {
			m.healthy = w.now
			if w.hosts[host].part.Applied < m.missed {
				m.behind = w.now
			}
			m.allowance = allowance{}
			if !stalled {
				m.excuse -= elapsed
			}
			continue
		}
		m.unhealthy = w.now
		m.missed = w.referee.ledger.Applied()
		why := o.whyMayGoDown(host)
		if why == noExcuse && stalled && o.isLongSilent(host) {
			why = silent
		}
		if why != noExcuse {
			m.excuse = recoveryTime
			m.cause = why
			m.silentSince = o.silentSince(host)
		}
	}
}

// noteMajority records that a majority can work now.
func (o *oracle) noteMajority() {
	now := o.w.now
	outage := now - max(o.majority, o.lingered)
	o.majority = now
	if outage < sureOutage {
		return
	}
	o.repaired = now
	for host := range o.machines {
		o.machines[host].allowance.addOutage(now, outage)
	}
}

// noteLeader records who leads now.
func (o *oracle) noteLeader() {
	leader := o.w.Leader()
	if leader >= 0 {
		o.machines[leader].led = o.w.now
	}
	if leader < 0 || !o.canLead(leader) {
		o.leaderless = o.w.now
	}
}

// noteHandOver counts a new leader as a disturbance if a drain or a rolling run may have asked for it.
func (o *oracle) noteHandOver() {
	r := o.w.referee
	if leader := o.w.Leader(); leader >= 0 && o.w.rowOf(leader).GetDrained() {
		o.handOverUntil = o.w.now + recoveryTime
	}
	if r.leaders.latest == o.term {
		return
	}
	o.term = r.leaders.latest
	o.elected = o.w.now
	if o.mayHandOver() {
		o.disturbed = o.w.now
	}
}

// mayHandOver reports whether a drain or a rolling run may ask for another leader now.
func (o *oracle) mayHandOver() bool {
	rolls := slices.ContainsFunc(o.w.referee.ledger.OpenTasks(), func(t *wire.Task) bool { return t.Spec.GetTurns() != nil })
	return rolls || o.w.now < o.handOverUntil
}

func (b blow) slowsTheLog() bool { return b.kind == blowDisk || b.kind == blowLinkDelay }

// isLongSilent reports whether a machine that is cut off will have been silent for long enough to be
// called dead, even if its fault ends now.
func (o *oracle) isLongSilent(host int) bool {
	return o.w.now-o.silentSince(host)+period >= shortestSilence
}

// silentSince returns since when another member may have had no answer from a machine that is cut off now.
// After loss or another fault, a probe may have been without one for a period already.
func (o *oracle) silentSince(host int) moment {
	since := o.machines[host].cutOffFrom()
	isEarlier := func(b blow) bool { return b.begin < since-oracleInterval }
	if o.conditions.isLossy() || slices.ContainsFunc(o.faults.since(since-period), isEarlier) {
		return since - period
	}
	return since
}

// whyMayGoDown returns the cause that a machine which is not healthy gives a majority to put it down.
func (o *oracle) whyMayGoDown(host int) excuse {
	const lastSecond = time.Second
	now := o.w.now
	healthy := o.machines[host].healthy
	// A leader may hear a node in the last second of an outage, or read its old packets as it thaws.
	thawed := slices.ContainsFunc(o.faults.since(now-recoveryTime), func(b blow) bool { return b.kind == blowFreeze })
	heardSinceOutage := func(b blow) bool {
		return b.host == host && b.kind == blowKill && (thawed || now-b.begin < lastSecond)
	}
	switch {
	case o.faults.has(host, blowStop, blowRestart):
		return announcedStop
	case slices.ContainsFunc(o.faults.active, heardSinceOutage):
		// The majority may be newer than the last look. If the kill has ended it, the leader does not know yet.
		if now-o.majority < lastSecond || slices.ContainsFunc(o.voters, o.canLead) {
			return refusesConnections
		}
	case now-max(o.majority, o.lingered) > oracleInterval:
	case healthy < o.repaired && o.machines[host].allowance.used(now) < returnAllowance:
	case o.faults.has(host, blowKill):
		return refusesConnections
	case o.isLongSilent(host):
		return silent
	}
	return noExcuse
}

// applied judges what a command has done to machines and tasks.
func (o *oracle) applied(out *ledger.Outcome) {
	down := out.Command.GetMemberDown()
	isVerdict := down != nil && down.Reason != ledger.Overdue // that concerns a machine that is already down
	for _, m := range out.Members {
		if m.Evict {
			o.machines[o.w.hostOfNode(m.Row.Id)].evicted = out.Fence.Index()
		}
		if isVerdict && m.State == directory.Down {
			o.judgeDown(m)
		}
	}
	if out.Verdict != nil {
		return
	}
	if out.Command.GetDrain().GetOn() {
		o.handOverUntil = o.w.now + recoveryTime
	}
	if requeue := out.Command.GetRequeue(); requeue != nil {
		o.requeued[requeue.Fence] = true
		if !requeue.Unstarted {
			o.losses[core.TaskID(requeue.Task)]++
		}
		if requeue.Abandoned {
			o.machines[o.w.hostOfNode(lastAttempt(out.Task).Node)].unfitUntil = o.w.now + unfitPause
		}
		o.judgeLoss(out, core.Fence(requeue.Fence), requeue.Reason)
	}
	finish := out.Command.GetFinish()
	killed := finish.GetResult().GetLost() || finish.GetResult().GetSignal() != 0
	if killed && !o.requeued[finish.Fence] {
		o.losses[core.TaskID(finish.Task)]++
		o.judgeLoss(out, core.Fence(finish.Fence), finish.Result.Error)
	}
}

func (o *oracle) judgeDown(row *wire.Agreed) {
	now := o.w.now
	host := o.w.hostOfNode(row.Row.Id)
	m := &o.machines[host]
	m.downs++
	m.wentDown = now
	m.noteDown(now, row.Reason)
	o.faults.tell("%s is put down (%s)", row.Row.Name, row.Reason)
	why := o.whyDown(host, row)
	if why == silent && now-m.silentSince < shortestSilence {
		why = noExcuse
	}
	if why == onlyVoterCutOff { // it has also missed the reports of starts
		m.unfitUntil = max(m.unfitUntil, now+unfitPause)
	}
	if !o.accept("machine down", why) {
		o.w.fail("a healthy machine stays up", "%s is put down (%s); it was last cut off at %v", row.Row.Name, row.Reason, m.unhealthy)
	}
}

// judgeLoss judges an attempt that a command has ended or given up.
func (o *oracle) judgeLoss(out *ledger.Outcome, fence core.Fence, why string) {
	k := o.w.referee.runs.runs[fence]
	if k == nil { // it never started
		return
	}
	isCancelled := out.Task.GetStatus() == ledger.Cancelled && k.Spec.Name == "endless"
	isEvicted := !k.Spec.Exec && o.machines[k.host].evicted >= fence.Index()
	if isCancelled || isEvicted || k.isOverTime(o.w.now) { // a user has asked for that
		return
	}
	if !o.accept("task lost", o.whyLost(k, out.Task, out.Command.GetRequeue().GetAbandoned())) {
		o.w.fail("a healthy machine keeps its tasks", "n%d loses %s %s (once: %t, leased: %t), which began at %v: %s",
			k.host+1, k.Spec.Name, k.Task, k.Spec.Once, k.Spec.Leased(), k.begin, why)
	}
}

// judgeExpiry judges a holder that has had to give up its lock.
func (o *oracle) judgeExpiry(k *holder, why string) {
	if !o.accept("lock lost", o.whyLockLost(k)) {
		lease := core.Scaled(core.Lease, k.options.Lease)
		o.w.fail("a healthy holder keeps its lock", "n%d loses %s, with a lease of %v: %s", k.host+1, lockName(k.ask), lease, why)
	}
}

// judgeAnswer judges a read or a write that has ended.
func (o *oracle) judgeAnswer(call *Call) {
	f := call.Fault()
	unserved := f != nil && (f.Code == core.CodeNoQuorum || f.Code == core.CodeTimeout)
	if unserved && !o.accept("request failed", o.whyRefused(call)) {
		o.w.fail("a healthy member serves requests", "n%d fails %T, asked at %v: %v", call.Host+1, call.Body, call.asked, f)
	}
}

// rowOf returns what the log says about a host's machine, or nil.
func (w *World) rowOf(host int) *wire.Agreed {
	m, _ := w.referee.ledger.Directory().Member(w.referee.who[host])
	return m
}

// isUp reports whether the log has a host's machine up.
func (w *World) isUp(host int) bool { return w.rowOf(host).GetState() == directory.Up }
