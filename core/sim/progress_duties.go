package sim

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
	"hb/core/wire"
)

// The times of hb-guarantees(7) and hb-limits(7). They are not taken from the code that they judge.
const (
	downAmidOutages  = 45 * time.Second // for a dead member
	workerSilence    = 10 * time.Second
	workerSearch     = 30 * time.Second // for a new leader
	workerSearchMost = 2 * time.Minute
	restartWait      = 30 * time.Second // for a node that has announced its restart
	onceWait         = 10 * time.Second // for the machine of a --once task, after it is down
	orderlyStop      = 45 * time.Second
	longestWrite     = 20 * time.Second
	slowLinkExtra    = 8 * time.Second // timeouts grow by eight round trips, and a slow link takes a second
	shortTaskTime    = 15 * time.Second
	slotPause        = 5 * time.Second   // for a machine that has just come back, or has failed the task
	unfitPause       = time.Minute       // for a machine that has not started a task
	reportTime       = time.Minute       // for a pinned run whose machine is away
	bootWait         = 150 * time.Second // for a machine that is missing when the whole cluster starts
)

// electionTime returns how long the cluster may need for a leader after the last change of the faults.
func (p *progress) electionTime() time.Duration {
	if slices.ContainsFunc(p.oracle.faults.since(p.oracle.disturbed), blow.isPartial) {
		return longestDoubt
	}
	return writeAfterReturn + writeAfterSilence
}

// demandVerdicts demands that the log has failed machines down, and healthy ones up.
func (p *progress) demandVerdicts() {
	o := p.oracle
	for i, h := range p.w.hosts {
		up := p.w.isUp(i)
		switch {
		case up && o.hasFailed(i):
			p.demand("a failed machine goes down", h.name, p.downBound(h))
		case !up && o.isHealthy(i):
			p.demand("a healthy machine comes up", h.name, bound{calm: p.electionTime() + unsteadyMemory + recoveryTime})
		}
	}
}

func (p *progress) downBound(h *host) bound {
	recent := p.oracle.faults.since(p.w.now - unsteadyMemory)
	switch {
	case h.isWorker():
		return bound{calm: p.electionTime() + workerSearch + workerSilence, total: workerSearchMost + workerSearch}
	case p.oracle.faults.has(h.i, blowStop, blowRestart):
		return bound{calm: orderlyStop + longestDoubt}
	case slices.ContainsFunc(recent, blow.isPartial):
		return bound{calm: writeAfterSilence + longestDoubt}
	case len(recent) == 1 && p.w.members() > 2:
		return bound{calm: deadAfterSilence + downAfterDead}
	}
	return bound{calm: writeAfterSilence + longestDoubt, total: downAmidOutages}
}

// demandCatchUp demands that healthy voters get the entries that are committed.
func (p *progress) demandCatchUp() {
	for _, voter := range p.oracle.voters {
		h := p.w.hosts[voter]
		if p.oracle.isHealthy(voter) && h.part.Applied < p.w.referee.ledger.Applied() {
			p.demand("a voter keeps up with the log", fmt.Sprint(h.name, " after entry ", h.part.Applied), bound{calm: longestDoubt})
		}
	}
}

// demandExpiries demands that failed machines lose their locks.
func (p *progress) demandExpiries() {
	for _, l := range p.w.referee.ledger.Locks().All() {
		x := locktable.Holder(l)
		if x == nil || !p.oracle.hasFailed(p.w.hostOfNode(x.Node)) {
			continue
		}
		lease := core.Scaled(core.Lease+core.LeaseGrace, time.Duration(x.LeaseNanos))
		p.demand("a failed holder's lock moves", fmt.Sprint(l.Name, " with fence ", x.Fence), bound{calm: p.electionTime() + lease})
	}
}

// demandAnswers demands that healthy members answer reads and writes.
func (p *progress) demandAnswers() {
	c := p.clients
	c.calls = slices.DeleteFunc(c.calls, func(call *Call) bool { return call.Done })
	for _, call := range c.calls {
		if !p.oracle.isHealthy(call.Host) {
			continue
		}
		limit := longestWrite
		wasSlow := func(b blow) bool { return b.kind == blowLinkDelay && b.begin < call.asked }
		if slices.ContainsFunc(p.oracle.faults.since(call.asked-recoveryTime), wasSlow) {
			limit += slowLinkExtra
		}
		p.demand("a request is answered", fmt.Sprintf("%T %d on n%d", call.Body, call.id, call.Host+1), bound{calm: limit})
	}
}

// demandRuns demands that schedules fire, and that a job whose machine has failed is reported.
func (p *progress) demandRuns() {
	const invariant = "a due run starts or is reported"
	w := p.w
	for _, sc := range w.referee.ledger.Schedules() {
		due := time.Duration(max(sc.LastNanos, sc.SetNanos)) - epoch + jobPeriod
		if sc.Cron != "" && due < w.now {
			p.demand(invariant, fmt.Sprint(sc.Name, " for ", due), bound{calm: p.electionTime() + recoveryTime})
		}
	}
	jobs := p.clients.jobs
	if jobs.pinnedTo < 0 || jobs.mailHost != "" || jobs.isCalledFailing("pinned") {
		return
	}
	row := w.rowOf(jobs.pinnedTo)
	isAway := row.State == directory.Down && p.oracle.hasFailed(jobs.pinnedTo)
	if isAway && p.hasMachineFor(&wire.Spec{}, false, false) {
		limit := jobPeriod + reportTime + shortTaskTime + p.longestLossPause()
		if row.ExpectedNanos != 0 {
			limit += bootWait
		}
		p.demand(invariant, "the alert about pinned", bound{calm: limit})
	}
}

// demandTasks demands that tasks leave machines that are down, start where there is room, and end
// when their processes have.
func (p *progress) demandTasks() {
	w := p.w
	waiting := w.referee.ledger.QueuedTasks()
	for _, t := range w.referee.ledger.OpenGrants() {
		attempt := ledger.OpenAttempt(t)
		host := w.hostOfNode(attempt.Node)
		k := w.referee.runs.runs[core.Fence(attempt.Fence)]
		switch {
		case k != nil && k.alive && k.Spec.Leased(): // its machine still renews the lease, even if it is down
		case !w.isUp(host):
			p.demandMove(t, w.rowOf(host))
		case !p.oracle.isHealthy(host):
		case k == nil:
			waiting = append(waiting, t)
		case !k.alive:
			p.demand("a result is recorded", describeAttempt(t), bound{calm: shortTaskTime + p.extraTime(t)})
		}
	}
	wantMemory := 0
	for _, t := range waiting {
		if memoryNeed(t.Spec) > 0 {
			wantMemory++
		}
	}
	for _, t := range waiting {
		if !p.mayStartAnywhere(t) {
			continue
		}
		subject := t.Spec.Name + " " + core.TaskID(t.Id).String()
		limit := p.electionTime() + slotPause + p.extraTime(t)
		if p.hasMachineFor(t.Spec, wantMemory > 1, p.hasRoomierMachine(t.Spec)) {
			p.demand("no task waits beside a free machine", subject, bound{calm: limit})
		} else if p.hasMachineFor(t.Spec, wantMemory > 1, false) {
			p.demand("the wait for a machine with more memory ends", subject, bound{calm: limit + roomierWait})
		}
	}
}

// roomierWait is how long a task waits for a machine on which other programs leave it enough memory.
const roomierWait = 2 * time.Minute

// hasRoomierMachine reports whether a task may wait for such a machine.
func (p *progress) hasRoomierMachine(spec *wire.Spec) bool {
	return spec.On == "" && slices.ContainsFunc(p.w.hosts, func(h *host) bool { return memoryNeed(spec) <= h.memory.room })
}

func describeAttempt(t *wire.Task) string {
	return fmt.Sprintf("attempt %d of %s %s", lastAttempt(t).GetN(), t.Spec.Name, core.TaskID(t.Id))
}

// demandMove demands that the attempt of a task on a machine that is down is given up.
func (p *progress) demandMove(t *wire.Task, row *wire.Agreed) {
	if t.Spec.Exec || t.Pinned { // these stay open for an hour
		return
	}
	var wait time.Duration
	switch {
	case row.Reason == ledger.Shutdown:
		wait = orderlyStop
	case row.Reason == ledger.Restart:
		wait = restartWait
	case t.Spec.Leased():
		wait = core.Lease + core.LeaseGrace
	case t.Spec.Once:
		wait = onceWait
	}
	wasEvicted := p.oracle.machines[p.w.hostOfNode(row.Row.Id)].evicted > 0
	if t.Spec.Name == "endless" || wasEvicted { // it may be in its grace period
		wait = max(wait, killGrace+2*time.Second)
	}
	limit := bound{calm: p.electionTime() + wait}
	if !t.Spec.Leased() { // each leader must count a lease anew
		limit.total = restartWait + downAmidOutages + wait
	}
	p.demand("a failed machine's tasks move", describeAttempt(t), limit)
}

// lossPause returns how long a task may wait after it was lost so many times.
func lossPause(losses int) time.Duration {
	if losses < 2 {
		return 0
	}
	return min(time.Second<<min(losses-2, 10), 15*time.Minute)
}

// longestLossPause returns the longest such pause of any task.
func (p *progress) longestLossPause() (longest time.Duration) {
	for _, losses := range p.oracle.losses {
		longest = max(longest, lossPause(losses))
	}
	return longest
}

// extraTime returns the sum of the further waits that the manual allows for a task.
func (p *progress) extraTime(t *wire.Task) (extra time.Duration) {
	extra = lossPause(p.oracle.losses[core.TaskID(t.Id)])
	if lastAttempt(t).GetPool() != "" {
		extra += workerSearch
	}
	if t.Spec.Leased() {
		extra += core.Lease + core.LeaseGrace
	}
	return extra
}

// mayStartAnywhere reports whether a task waits for nothing but a machine with room.
func (p *progress) mayStartAnywhere(t *wire.Task) bool {
	if holder, held := p.w.referee.ledger.Holder(t.Spec.Exclusive); held && holder.Order != t.Order {
		return false
	}
	rivals := uint32(0)
	limit := t.Spec.Parallel
	if t.Spec.AtMost != nil {
		limit = uint32(t.Spec.AtMost[0].Amount)
	}
	for _, other := range p.w.referee.ledger.OpenGrants() {
		isSibling := len(t.Parent) > 0 && slices.Equal(other.Parent, t.Parent)
		if isSibling || t.Spec.AtMost != nil && other.Spec.AtMost != nil {
			rivals++
		}
	}
	isLimited := limit > 0 && rivals >= limit
	isRetry := t.Failures > 0 // it may wait for minutes for a member that has not failed its job
	return !t.Spec.All && t.Elements == 0 && !t.Held && !isLimited && !isRetry
}

// hasMachineFor reports whether some machine could start a task now. If memory is contended, a
// machine may be kept for another task. If the task may wait for more memory, it needs all of its own.
func (p *progress) hasMachineFor(spec *wire.Spec, contended, mayWait bool) bool {
	w := p.w
	need := memoryNeed(spec)
	anotherIsBusy := false
	flappingHasRoom := false
	for i, h := range w.hosts {
		row := w.rowOf(i)
		takesTasks := row.State == directory.Up && !row.Drained
		isAllowed := (h.isWorker() || spec.Pool == "") && (spec.On == "" || spec.On == h.name)
		if !takesTasks || !isAllowed {
			continue
		}
		m := &p.oracle.machines[i]
		reserved := h.memoryReserved()
		fitsBeside := !contended && reserved+need <= h.memory.room
		hasMemory := need == 0 || reserved == 0 && (need <= h.memory.room || !mayWait) || fitsBeside
		hasSlot := len(w.referee.ledger.OpenOn(w.referee.who[i])) < w.options.Slots
		isSearching := h.isWorker() && w.now-p.oracle.disturbed < workerSearch
		isFit := p.oracle.isHealthy(i) && !isSearching && w.now >= m.unfitUntil
		hasRoom := isFit && hasSlot && hasMemory
		if hasRoom && m.downs < 2 {
			return true
		}
		anotherIsBusy = anotherIsBusy || !hasRoom
		flappingHasRoom = flappingHasRoom || hasRoom
	}
	return flappingHasRoom && !anotherIsBusy // a task may wait for a steadier machine
}
