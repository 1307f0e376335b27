package dispatch

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/place"
	"hb/core/tasks/dispatch/queue"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file makes a pass over the queue, and starts the tasks for which there is room.

const (
	// lookahead is how many tasks of one lane may let the next go first, in one pass.
	lookahead = 8
	// lookAgain is when a task that waits beside a free slot is looked at again.
	lookAgain = 250 * time.Millisecond
)

// A pass is the state of one pass over the queue.
type pass struct {
	*Machine
	now core.Instant
	// free has the hosts that were ready when the pass began.
	free []*fleet.Host
	// deferred has the tasks that have let the next ones go first, and passed counts them by lane.
	deferred []deferral
	passed   map[*queue.Lane]int
}

// A deferral is a task that is out of its lane until the end of the pass.
type deferral struct {
	entry   *queue.Entry
	lane    *queue.Lane
	rival   place.Rival // zero if it avoids the free hosts for their failures
	seconds float64     // its expected length
}

// fill makes one pass over the queue.
func (m *Machine) fill(now core.Instant) {
	m.nextPass = core.Never
	if m.windowFull() {
		return
	}
	wasEmpty := m.emptySince
	m.emptySince = nil
	if len(m.queue.Lanes()) == 0 {
		return
	}
	p := &pass{Machine: m, now: now}
	for _, h := range m.fleet.Hosts() {
		if h.Ready() {
			p.free = append(p.free, h)
		}
	}
	if !p.mayStartMore() {
		return
	}
	// Reservations come first, or small tasks would take the room that has just come free.
	p.reserveRoom()
	p.startOverdue()
	p.tryOvertakenMisfits()
	p.startInTurn()
	p.settleDeferred(wasEmpty)
	p.startSmallest()
	m.fleet.ForgetEstimates()
}

// mayStartMore reports whether a host has a free slot, or a task may go to a full host.
func (p *pass) mayStartMore() bool {
	mayGoAhead := func(l *queue.Lane) bool {
		return l.Len() > 0 && place.MayGoAhead(l.First().Spec, p.fleet.Model.Length(l.First().Key))
	}
	return slices.ContainsFunc(p.free, (*fleet.Host).Ready) || slices.ContainsFunc(p.queue.Lanes(), mayGoAhead)
}

// request returns the request for an entry of a lane.
func (m *Machine) request(now core.Instant, l *queue.Lane, e *queue.Entry) *place.Request {
	r := m.chooser.NewRequest(now, &e.Info, l.Key)
	r.Deferred = min(e.Deferred, now)
	return r
}

// plain returns the cheap request for the first task of a lane; see place.Chooser.Plain.
func (p *pass) plain(l *queue.Lane) *place.Request { return p.chooser.Plain(&l.First().Info, l.Key) }

// choose chooses a host for the first task of a lane. A rival counts the task as its next, so that
// not all tasks wait for the same slot.
func (p *pass) choose(l *queue.Lane, r *place.Request) place.Choice {
	choice := p.chooser.Choose(r, p.opt.Rand)
	if rival := choice.Rival.Host; rival != nil {
		rival.Expect(rival.NeedOf(r.Spec), r.Length)
	}
	if choice.Host == nil {
		p.noteMemoryWait(p.now, l, r)
	}
	return choice
}

// assign takes the entry at an index out of its lane, and proposes that a host gets it.
func (m *Machine) assign(now core.Instant, l *queue.Lane, i int, r *place.Request, h *fleet.Host, how route) {
	m.propose(m.start(now, assignment{request: r, host: h, route: how, entry: l.Take(i), lane: l}))
}

// startOverdue starts the overdue tasks for which there is room, whatever their users' shares are.
func (p *pass) startOverdue() {
	var lanes []*queue.Lane
	for _, l := range p.queue.Lanes() {
		if l.IsOverdue(p.now) {
			lanes = append(lanes, l)
		}
	}
	slices.SortStableFunc(lanes, queue.LongerWaiting)
	for _, l := range lanes {
		if !p.prepare(p.now, l) || !l.IsOverdue(p.now) || p.yieldsToPriority(l) {
			continue
		}
		r := p.request(p.now, l, l.First())
		h := p.choose(l, r).Host
		if h == nil {
			continue
		}
		p.queue.Promote(p.now, l)
		p.assign(p.now, l, 0, r, h, inTurn)
	}
}

// yieldsToPriority reports whether a task of a higher priority can start now, and still goes before the
// first task of a lane.
func (p *pass) yieldsToPriority(l *queue.Lane) bool {
	return slices.ContainsFunc(p.queue.Lanes(), func(other *queue.Lane) bool {
		if other.Len() == 0 {
			return false
		}
		e := other.First()
		if !l.First().YieldsTo(p.now, e.Spec.Priority) || p.gates.Blocked(e.Spec, e.Parent) {
			return false
		}
		return p.chooser.AnyAccepts(p.request(p.now, other, e), p.free)
	})
}

// startInTurn serves the lanes by fair share among jobs, and by rank within a job.
func (p *pass) startInTurn() {
	var contest queue.Contest
	defer contest.End()
	for _, l := range slices.Clone(p.queue.Lanes()) {
		// Where many different needs wait, there is no room for most.
		if !p.trim(l) || l.Key.Needs != "" && !p.chooser.AnyAccepts(p.plain(l), p.free) {
			continue
		}
		if p.prepare(p.now, l) {
			contest.Enter(l)
		}
	}
	for l := contest.Next(p.now); l != nil && !p.windowFull(); l = contest.Next(p.now) {
		// Since the lane was prepared, a task may have come from another lane, or have taken its key.
		hasChanged := !l.IsWeighed() || p.gates.Blocked(l.First().Spec, l.First().Parent)
		goesOn := hasChanged || p.mayFindRoom(l) && p.serve(l)
		if !goesOn && contest.NumJobs() > 1 && !p.mayStartMore() {
			return // to ask each of many jobs in its turn would cost their number squared
		}
		if goesOn && p.passed[l] < lookahead && p.prepare(p.now, l) {
			contest.Keep(l)
		} else {
			contest.Drop(l)
		}
	}
}

// mayFindRoom reports whether a free host still has room for the needs of a lane's first task. It
// costs less than a choice among all hosts.
func (p *pass) mayFindRoom(l *queue.Lane) bool {
	r := p.plain(l)
	return l.Key.Needs == "" || slices.ContainsFunc(p.free, func(h *fleet.Host) bool { return p.chooser.HasRoom(r, h) })
}

// serve starts a task of a prepared lane, or takes the first out of the way of the next. It returns false
// if it has done neither.
func (p *pass) serve(l *queue.Lane) bool {
	e := l.First()
	r := p.request(p.now, l, e)
	choice := p.choose(l, r)
	switch {
	case choice.Host != nil:
		p.startOn(l, r, choice.Host)
	case choice.Rival.Host != nil:
		e.Deferred = r.Deferred
		p.postpone(l, r, choice.Rival, 1)
	case !p.chooser.AvoidsFreeHost(r):
		return false
	case !e.IsApart() && (len(e.Tried) > 0 || l.Key.Job.Parent.IsZero()):
		l.Take(0)
		e.StepAsideForFailures()
		p.push(e)
		p.passAgainAt(p.now.Add(lookAgain))
	case len(e.Tried) > 0:
		p.postpone(l, r, place.Rival{}, 1)
	default: // the tasks behind it avoid the same hosts
		p.postpone(l, r, place.Rival{}, lookahead)
	}
	return true
}

// startOn gives a host the task of a lane that suits it best. That is the first, for which r asks,
// unless the host is on trial or has a slow link.
func (p *pass) startOn(l *queue.Lane, r *place.Request, h *fleet.Host) {
	i := 0
	if r.N > 0 && r.IsTrialOn(h) {
		// Bad lines are often adjacent, so the last one says more about the host than the next one would.
		i = l.LastLine(func(e *queue.Entry) bool {
			return len(e.Tried) == 0 && !task.HasKeys(e.Spec) && p.waitingRecord(e) != nil
		})
	} else if p.chooser.HasSlowLink(h, r.Parent) {
		i = l.Smallest(queue.ByFiles, p.mayStartOutOfTurn)
	}
	if i > 0 {
		if other := p.request(p.now, l, l.At(i)); p.chooser.Accepts(other, h) {
			p.assign(p.now, l, i, other, h, inTurn)
			return
		}
	}
	p.assign(p.now, l, 0, r, h, inTurn)
}

// postpone takes the first task out of its lane until the end of the pass, and counts it so many times against lookahead.
func (p *pass) postpone(l *queue.Lane, r *place.Request, rival place.Rival, count int) {
	if p.passed == nil {
		p.passed = map[*queue.Lane]int{}
	}
	p.passed[l] += count
	p.deferred = append(p.deferred, deferral{l.Lend(), l, rival, r.Length.Seconds})
}

// settleDeferred returns the deferred tasks to the queue, except those that must take a slot that is still free.
// The shortest do the least harm there. WasEmpty is the value of emptySince that the last pass has left.
func (p *pass) settleDeferred(wasEmpty map[*fleet.Host]core.Instant) {
	slices.SortStableFunc(p.deferred, func(a, b deferral) int {
		return cmp.Or(cmp.Compare(b.entry.Spec.Priority, a.entry.Spec.Priority), cmp.Compare(a.seconds, b.seconds))
	})
	for _, d := range p.deferred {
		e := d.entry
		d.lane.EndLoan()
		if d.rival.Host != nil && !p.gates.Blocked(e.Spec, e.Parent) {
			r := p.request(p.now, d.lane, e)
			if h := p.chooseDespiteRival(r, d.rival, wasEmpty); h != nil {
				p.propose(p.start(p.now, assignment{request: r, host: h, route: inTurn, entry: e, lane: d.lane}))
				p.passAgainAt(p.now) // it may have hidden others of its lane
				continue
			}
		}
		if d.lane.IsMixed() && !e.IsApart() { // it must not hide the tasks of other jobs
			e.StepAsideForSpeed()
		}
		p.push(e)
		p.passAgainAt(p.now.Add(lookAgain))
	}
}

// chooseDespiteRival returns the best free host that is not proven slower than a rival, or nil. It records
// since when each free host has been passed over.
func (p *pass) chooseDespiteRival(r *place.Request, rival place.Rival, wasEmpty map[*fleet.Host]core.Instant) *fleet.Host {
	if p.emptySince == nil {
		p.emptySince = map[*fleet.Host]core.Instant{}
	}
	hosts := p.chooser.Candidates(r)
	for _, h := range hosts {
		since, was := wasEmpty[h]
		if !was {
			since = p.now
		}
		p.emptySince[h] = since
	}
	hosts = slices.DeleteFunc(hosts, func(h *fleet.Host) bool { return p.chooser.IsProvenSlower(r, h, rival, p.emptySince[h]) })
	return p.chooser.Best(r, hosts, p.opt.Rand)
}

// noteMemoryWait starts the timer after which a lane's first task accepts a host with too little memory.
// The timer starts when such a host could run the task. Small tasks may keep that host busy for ever, so
// it also starts when the task is overdue, or has been overtaken while it lacks only free memory.
func (m *Machine) noteMemoryWait(now core.Instant, l *queue.Lane, r *place.Request) {
	if !r.AwaitsMemory() {
		return
	}
	isPassedOver := l.IsOverdue(now) || l.WasOvertaken() && lacksOnlyFreeMemory(r.Spec, m.fleet.Hosts())
	if !isPassedOver && !m.chooser.AvoidsFreeHostForMemory(r) {
		return
	}
	l.BeginShortWait(now)
	m.passAgainAt(m.chooser.MemoryDeadline(r))
	for _, h := range m.fleet.Hosts() {
		if h.IsUnmeasured(now) {
			m.passAgainAt(h.Arrived.Add(fleet.ReportWait))
		}
		if h.HasOldLoad(now) {
			m.passAgainAt(h.Arrived.Add(fleet.LoadDelay))
		}
	}
}

// lacksOnlyFreeMemory reports whether one of the hosts would have room for a task but for other programs.
func lacksOnlyFreeMemory(spec *wire.Spec, hosts []*fleet.Host) bool {
	return slices.ContainsFunc(hosts, func(h *fleet.Host) bool { return h.LacksOnlyFreeMemory(spec) })
}
