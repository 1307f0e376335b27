package dispatch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file says what a reservation holds back, and when it ends. reserve.go makes reservations.

const (
	// firstHold is how long a reservation waits at least for the tasks that are in its way. Each
	// expiry makes the next hold of that lane four times as long, up to maxExpiries times.
	firstHold   = 2 * time.Minute
	maxExpiries = 8
)

// A reservation keeps room on a host for the first task of a lane, for which smaller tasks would
// never leave enough. Other tasks start there only if they do not delay it, as in EASY backfilling
// (Lifka, 1995).
//
// The task's blockers are the runs that were granted before the cutoff. They may never end, so a host
// is reserved only if the task fits beside them. Every reservation expires: the runs that are still
// in the way then become blockers.
type reservation struct {
	task    waiting
	lane    laneKey
	host    *host
	need    []*wire.Amount
	made    core.Instant
	cutoff  core.Instant
	expires core.Instant
	// secondAt is when the runs in the way have outlasted what was expected, so that the job may reserve a second host.
	secondAt core.Instant
	// keysUntil is until when the task's keys are reserved, too, because it has room; 0 if they are not.
	keysUntil core.Instant
	// passed is when an older task of the same job last started on the host.
	passed core.Instant

	// The last review has set these.
	reviewed core.Instant
	left     float64 // the seconds until there should be room
}

// reservationAgainst returns a reservation that keeps a task with these needs from a host, or nil.
func (m *Machine) reservationAgainst(p *placement, h *host, need []*wire.Amount) *reservation {
	for _, r := range h.reservations {
		if r.lane == p.lane && !p.isBehind {
			break // later reservations do not count, or two tasks could wait for each other
		}
		if !m.goesBefore(p, r) && m.delays(p, need, r) {
			return r
		}
	}
	return nil
}

// goesBefore reports whether a task may ignore a reservation. The priorities decide for as long as they
// are worth, and then the longer wait does.
func (m *Machine) goesBefore(p *placement, r *reservation) bool {
	if r.host.isTooSmallFor(r.reviewed, p.payload()) { // it would only be given back, again and again
		return false
	}
	headStart := time.Duration(p.spec.Priority-r.task.spec.Priority) * PriorityWorth
	if r.reviewed.Sub(r.task.since) < headStart {
		return true
	}
	if headStart < 0 && r.reviewed.Sub(p.since) < -headStart {
		return false
	}
	if p.lane.job == r.lane.job {
		return p.came != 0 && p.came < r.task.came
	}
	own := m.queue.lanes[p.lane]
	other := m.queue.lanes[r.lane]
	if own == nil || other == nil || other.tasks.len() == 0 {
		return false
	}
	return max(p.since, own.age.turn) < max(other.waitsSince(), r.passed)
}

// notePassing records that a task of a job starts on a host. While older tasks of a job pass its reservation, that
// job has its turn, so the reservation must not keep other jobs from theirs.
func (h *host) notePassing(now core.Instant, job jobKey, came int64) {
	for _, r := range h.reservations {
		if r.lane.job == job && came < r.task.came {
			r.passed = now
		}
	}
}

// delays reports whether a task would delay that of a reservation. It would not if it should end before
// there is room anyway, or if it leaves enough.
func (m *Machine) delays(p *placement, need []*wire.Amount, r *reservation) bool {
	h := r.host
	length := m.model.Length(p.key)
	if isKnown(length) && h.seconds(length)*length.Risk <= r.left {
		return false
	}
	if r.takesMemory(amountOf(need, wire.Memory)) {
		return true
	}
	holdsSlots := r.holdsSlots()
	slots, taken := m.takenWhenDue(r)
	if holdsSlots && slots+h.width(need)+h.width(r.need) > h.slots() {
		return true
	}
	return slices.ContainsFunc(need, func(a *wire.Amount) bool {
		wanted := amountOf(r.need, a.Name)
		if wanted == 0 || a.Name == wire.Processors && !holdsSlots {
			return false
		}
		return sumOf(taken, a.Name)+a.Amount+wanted > amountOf(h.row.Offer.GetHas(), a.Name)
	})
}

// takesMemory reports whether so many bytes would leave the task too little of the memory that is really free.
// They would not while its blockers leave it too little anyway.
func (r *reservation) takesMemory(bytes uint64) bool {
	h := r.host
	wanted := amountOf(r.need, wire.Memory)
	if bytes == 0 || wanted == 0 {
		return false
	}
	return h.memoryFits(wanted, h.memoryOfBlockers(r.cutoff)) && !h.memoryFits(wanted, h.memoryReserved()+bytes)
}

// holdsSlots reports whether the reservation keeps slots and processors. It keeps none while its task
// waits for memory. Nor does it keep a single slot that the end of another task will free anyway.
func (r *reservation) holdsSlots() bool {
	h := r.host
	if h.width(r.need) == 1 {
		return h.hasRoom(r.need, nil)
	}
	memory := []*wire.Amount{{Name: wire.Memory, Amount: amountOf(r.need, wire.Memory)}}
	return h.hasRoom(memory, nil)
}

// takenWhenDue returns the slots and amounts of the runs and plans that may still be on the host when there
// should be room.
func (m *Machine) takenWhenDue(r *reservation) (slots int, taken []*wire.Amount) {
	h := r.host
	taken = make([]*wire.Amount, 0, 2*(len(h.runs)+len(h.plans)))
	for _, g := range h.runs {
		if left, known := m.knownLeft(r.reviewed, h, g); !known || left > r.left {
			slots += g.slots()
			taken = append(taken, g.need...)
		}
	}
	for _, p := range h.plans {
		slots += p.width
		taken = append(taken, p.need...)
	}
	return slots, taken
}

func sumOf(list []*wire.Amount, name string) (sum uint64) {
	for _, a := range list {
		if a.Name == name {
			sum += a.Amount
		}
	}
	return sum
}

// reviewReservations brings the reservations of a pool up to date, and cancels those that are of no more use.
func (m *Machine) reviewReservations(now core.Instant, pool *pool) {
	for _, r := range slices.Clone(pool.reservations) {
		if !m.isWanted(now, r) || !m.review(now, r) {
			r.cancel()
		}
	}
}

func (r *reservation) cancel() {
	h := r.host
	isThis := func(other *reservation) bool { return other == r }
	h.reservations = slices.DeleteFunc(h.reservations, isThis)
	h.pool.reservations = slices.DeleteFunc(h.pool.reservations, isThis)
}

// isWanted reports whether the task of a reservation still waits, and could start on its host.
func (m *Machine) isWanted(now core.Instant, r *reservation) bool {
	t := ledger.OpenTask(m.opt.Ledger(), r.task.id)
	if t.GetStatus() != ledger.Queued || m.plans[r.task.id] != nil {
		return false
	}
	if m.isGated(t) || m.awaitsEarlierRun(r.task.parent) {
		return false
	}
	p := m.placementIn(now, r.lane, r.task)
	if r.host.isTooSmallFor(now, p.payload()) {
		return false
	}
	return r.host.usable() && p.objection(r.host) == "" && m.reservationAgainst(p, r.host, r.need) == nil
}

// review updates a reservation, and reports whether it may go on.
func (m *Machine) review(now core.Instant, r *reservation) bool {
	h := r.host
	l := m.queue.lanes[r.lane]
	if l == nil {
		return true // the task is on its way to another lane
	}
	if l.tasks.len() > 0 && l.tasks.first().id != r.task.id { // only the first task could use the room
		return false
	}
	if now >= r.expires {
		r.cutoff = now
		r.secondAt = now
		l.age.cutoff = now
		l.age.expiries = min(l.age.expiries+1, maxExpiries)
		r.expires = now.Add(m.holdTime(now, h, r.cutoff, l.age.expiries))
	}
	if !h.isOpen(r.need, r.cutoff) {
		return false
	}
	m.again = min(m.again, r.expires)
	r.reviewed = now
	r.left = m.secondsLeft(now, r)
	return !r.task.spec.Leased() || m.reserveKeys(now, r, l)
}

// secondsLeft returns when the runs from before a reservation should leave room for its task. Later
// runs do not count, or each that takes longer than expected would let in further ones.
func (m *Machine) secondsLeft(now core.Instant, r *reservation) float64 {
	h := r.host
	var earlier []*grant
	var ended []holding
	slots := h.width(r.need)
	for _, g := range h.runs {
		if g.given >= r.made {
			ended = append(ended, holding{need: g.need})
			continue
		}
		earlier = append(earlier, g)
		slots += g.slots()
	}
	for _, p := range h.plans {
		ended = append(ended, holding{need: p.need})
	}
	slices.SortFunc(earlier, func(a, b *grant) int { return cmp.Compare(m.left(now, h, a), m.left(now, h, b)) })
	left := 0.0
	for _, g := range earlier {
		if slots <= h.slots() && h.hasRoom(r.need, ended) {
			break
		}
		left = m.left(now, h, g)
		slots -= g.slots()
		ended = append(ended, holding{need: g.need})
	}
	return left
}

// slots returns how many of its host's own slots a grant takes.
func (g *grant) slots() int {
	if g.reserve {
		return 0
	}
	return g.width
}

// holdTime returns how long a reservation waits for those runs of a host that were granted after a time,
// given the number of its lane's earlier reservations that have expired.
func (m *Machine) holdTime(now core.Instant, h *host, after core.Instant, expiries int) time.Duration {
	longest := 0.0
	for _, g := range h.runs {
		if left, known := m.knownLeft(now, h, g); known && g.given > after {
			longest = math.Max(longest, left)
		}
	}
	return firstHold<<(2*expiries) + 2*inTime(longest)
}

// isOpen reports whether a task would have room on the host if only its blockers ran there.
func (h *host) isOpen(need []*wire.Amount, cutoff core.Instant) bool {
	wanted := amountOf(need, wire.Memory)
	if wanted > 0 && !h.memoryFits(wanted, h.memoryOfBlockers(cutoff)) {
		return false
	}
	slots := h.width(need)
	for _, g := range h.runs {
		if g.given <= cutoff {
			slots += g.slots()
		}
	}
	return slots <= h.slots() && !slices.ContainsFunc(need, func(a *wire.Amount) bool { return h.exceedsOffer(a, cutoff) })
}

// exceedsOffer reports whether an amount is more than the blockers leave of the host's offer.
func (h *host) exceedsOffer(a *wire.Amount, cutoff core.Instant) bool {
	return h.takenByBlockers(a.Name, cutoff)+a.Amount > amountOf(h.row.Offer.GetHas(), a.Name)
}

func (h *host) memoryOfBlockers(cutoff core.Instant) uint64 {
	return h.memory.strays + h.takenByBlockers(wire.Memory, cutoff)
}

func (h *host) takenByBlockers(name string, cutoff core.Instant) (sum uint64) {
	for _, g := range h.runs {
		if g.given <= cutoff {
			sum += amountOf(g.need, name)
		}
	}
	return sum
}

// reserveKeys keeps the keys of a task from others while its host has room. Their holders may never
// end, so it reports false after a while, which is twice as long each time.
func (m *Machine) reserveKeys(now core.Instant, r *reservation, l *lane) bool {
	if !m.fits(&placement{waiting: r.task, lane: r.lane}, r.host) {
		r.keysUntil = 0
		return true
	}
	r.keysUntil = max(cmp.Or(r.keysUntil, now.Add(patience<<l.age.lapses)), m.keyDue(r.task.spec))
	if now < r.keysUntil {
		m.again = core.Earlier(m.again, r.keysUntil)
		return true
	}
	// It may try again once another task has overtaken it, which shows that the holder did end.
	l.age = age{overtaken: 2*maxOvertaken - 1, turn: now, since: now, lapses: min(l.age.lapses+1, 2*maxBackoff)}
	return false
}

// keyDue returns when the holder of a task's exclusive key has run twice as long as expected. It returns 0
// if there is no holder or no estimate.
func (m *Machine) keyDue(spec *wire.Spec) core.Instant {
	holder, held := m.opt.Ledger().Holder(spec.Exclusive)
	if !held {
		return 0
	}
	g := m.grants[core.TaskID(holder.Id)]
	if g == nil || m.byID[g.node] == nil || !isKnown(m.model.Length(g.key)) {
		return 0
	}
	return g.since.Add(2 * inTime(m.byID[g.node].seconds(m.model.Length(g.key))))
}

// keyReservation returns the reservation that keeps a key of a task for another, or nil. A task for
// which keys are reserved waits for no other reservation, because two could wait for each other.
func (m *Machine) keyReservation(spec *wire.Spec) (other *reservation) {
	for _, p := range m.pools {
		for _, r := range p.reservations {
			switch {
			case r.keysUntil == 0:
			case r.task.spec == spec:
				return nil
			case shareKey(spec, r.task.spec):
				other = r
			}
		}
	}
	return other
}
