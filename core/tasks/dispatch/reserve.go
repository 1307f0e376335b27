package dispatch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/place"
	"hb/core/tasks/dispatch/queue"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file decides which tasks get a reservation, and when they lose it. Each pool has reservations of its own.

// searchEvery is how often all hosts with a free slot are considered for reservations. In between, only
// those on which a task has just ended are.
const searchEvery = time.Second

// reserveRoom reviews the reservations and makes new ones.
func (p *pass) reserveRoom() {
	hosts := map[*fleet.Pool][]*fleet.Host{}
	for h := range p.freed { // in any order, because only the existence of a fitting host counts
		hosts[h.Pool] = append(hosts[h.Pool], h)
	}
	clear(p.freed)
	if p.now >= p.nextSearch {
		p.nextSearch = p.now.Add(searchEvery)
		for _, h := range p.free {
			hosts[h.Pool] = append(hosts[h.Pool], h)
		}
	}
	for _, pool := range p.fleet.Pools() {
		for _, res := range p.chooser.Reservations(pool) {
			if !p.isWanted(res) || !p.review(res) {
				p.chooser.Cancel(res)
			}
		}
		if len(hosts[pool]) > 0 {
			p.reserveIn(pool, hosts[pool])
		}
	}
}

// isWanted reports whether the task of a reservation still waits, and could start on its host.
func (p *pass) isWanted(res *place.Reservation) bool {
	t := ledger.OpenTask(p.opt.Ledger(), res.Task.ID)
	if t.GetStatus() != ledger.Queued || p.fleet.Plan(res.Task.ID) != nil {
		return false
	}
	if p.gates.IsParked(t) || p.gates.AwaitsEarlierRun(res.Task.Parent) {
		return false
	}
	return p.chooser.MayKeep(p.chooser.NewRequest(p.now, res.Task, res.Lane), res.Host)
}

// review updates a reservation. It returns false if the reservation must end.
func (p *pass) review(res *place.Reservation) bool {
	l := p.queue.Lane(res.Lane)
	if l == nil {
		return true // the task is on its way to another lane
	}
	if l.Len() > 0 && l.First().ID != res.Task.ID { // only the first task could use the room
		return false
	}
	if p.now >= res.Expires() {
		l.NoteExpiry(p.now)
		res.Renew(p.now, l.Expiries())
	}
	if !res.Review(p.now) {
		return false
	}
	p.passAgainAt(res.Expires())
	return !res.Task.Spec.Leased() || p.reserveKeys(res, l)
}

// reserveKeys keeps the keys of a task from others while its host has room. Their holders may never
// end, so it returns false after a while, which is twice as long each time.
func (p *pass) reserveKeys(res *place.Reservation, l *queue.Lane) bool {
	if !p.chooser.HasRoom(p.chooser.Plain(res.Task, res.Lane), res.Host) {
		res.KeysUntil = 0
		return true
	}
	res.KeysUntil = max(cmp.Or(res.KeysUntil, p.now.Add(l.KeyHold())), p.keyDue(res.Task.Spec))
	if p.now >= res.KeysUntil {
		l.NoteLapse(p.now)
		return false
	}
	p.passAgainAt(res.KeysUntil)
	return true
}

// keyDue returns when the holder of a task's exclusive key has run twice as long as expected. It returns 0
// if there is no holder or no estimate.
func (p *pass) keyDue(spec *wire.Spec) core.Instant {
	holder, held := p.opt.Ledger().Holder(spec.Exclusive)
	if !held {
		return 0
	}
	g := p.grants.Of(core.TaskID(holder.Id))
	if g == nil || g.Host == nil {
		return 0
	}
	length := p.fleet.Model.Length(g.Key)
	if !fleet.InSeconds(length) {
		return 0
	}
	return g.Since.Add(2 * fleet.Duration(g.Host.Seconds(length)))
}

// reserveIn makes a reservation in a pool for each job's oldest task that deserves one, and could use one of the
// given hosts. A task waits while an older one of its job has a reservation, unless that has taken too long.
// A higher priority counts as older, or a task could wait for the room of one that it may overtake.
func (p *pass) reserveIn(pool *fleet.Pool, hosts []*fleet.Host) {
	served := map[task.Job]int64{} // the Seniority of the oldest task with such a reservation
	for _, res := range p.chooser.Reservations(pool) {
		if p.queue.Lane(res.Lane) != nil && !p.chooser.AllowsSecond(p.now, res) {
			served[res.Lane.Job] = min(cmp.Or(served[res.Lane.Job], math.MaxInt64), res.Task.Seniority())
		}
	}
	var oldest []*queue.Lane // one for each job
	for _, l := range p.queue.Lanes() {
		if !l.WasOvertaken() || l.Len() == 0 {
			continue
		}
		first := l.First()
		if l.ShortSince() == 0 && lacksOnlyFreeMemory(first.Spec, hosts) {
			p.noteMemoryWait(p.now, l, p.request(p.now, l, first)) // it can reserve a host with too little memory only after this wait
		}
		if seniority, isServed := served[l.Key.Job]; isServed && seniority <= first.Seniority() {
			continue
		}
		i := slices.IndexFunc(oldest, func(other *queue.Lane) bool { return other.Key.Job == l.Key.Job })
		hasOlder := i >= 0 && oldest[i].First().Seniority() <= first.Seniority()
		switch {
		case hasOlder || !p.deservesRoom(l, hosts):
		case i >= 0:
			oldest[i] = l
		default:
			oldest = append(oldest, l)
		}
	}
	slices.SortStableFunc(oldest, queue.LongerWaiting)
	for _, l := range oldest {
		res := p.chooser.NewReservation(p.request(p.now, l, l.First()), pool, l.Cutoff(), l.Expiries())
		if res != nil && p.review(res) {
			p.chooser.Add(res)
		}
	}
}

// deservesRoom reports whether one of the hosts is to be reserved for the first task of a lane. A task that
// needs more than a slot deserves that once its patience is over. One with keys does when going first has
// not helped, because a key and a slot, or two keys, were never free at once.
func (p *pass) deservesRoom(l *queue.Lane, hosts []*fleet.Host) bool {
	first := l.First()
	needsKeys := first.Spec.Leased() && l.IsStarving() && l.IsOverdue(p.now)
	if !needsKeys && !p.needsRoom(first.Spec) {
		return false
	}
	// By the offers, a task that lacks only free memory has its turn already.
	isPatient := p.now.Sub(first.Since) < queue.PatienceOf(first.Spec)
	if isPatient && l.ShortSince() == 0 && !lacksOnlyFreeMemory(first.Spec, hosts) {
		return false
	}
	mayReserve := func(r *place.Request) bool {
		return slices.ContainsFunc(hosts, func(h *fleet.Host) bool { return p.chooser.MayReserve(r, h, l.Cutoff()) })
	}
	if !mayReserve(p.plain(l)) { // most lanes fail here, without the cost of a whole request
		return false
	}
	if p.gates.AwaitsEarlierRun(first.Parent) { // it would keep the key from the run that it waits for
		return false
	}
	r := p.request(p.now, l, first)
	if !mayReserve(r) {
		return false
	}
	if needsKeys {
		return true
	}
	return !p.gates.Blocked(first.Spec, first.Parent) && !p.chooser.AnyAccepts(r, p.free)
}

// needsRoom reports whether a task needs more than a slot.
func (p *pass) needsRoom(spec *wire.Spec) bool {
	if len(spec.Need) == 0 && len(spec.Argv) > 0 {
		return false
	}
	return slices.ContainsFunc(p.fleet.Hosts(), func(h *fleet.Host) bool { return len(h.NeedOf(spec)) > 0 })
}
