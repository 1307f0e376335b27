package dispatch

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	// maxOvertaken is how often a task may be overtaken before it can become overdue.
	maxOvertaken = 8
	// patience is how long it must also have waited, and patienceHigh the same at high priority.
	patience     = time.Minute
	patienceHigh = 10 * time.Second
	// maxBackoff is how often a task's patience can be quadrupled.
	maxBackoff = 5
)

// An age says how long the first task of a lane has been passed over.
type age struct {
	overtaken int          // by tasks that took a key or a member that it could have used
	turn      core.Instant // when the lane last had a turn
	since     core.Instant // turn, or when it last had to let an older lane go first
	lapses    int          // how often keys were reserved for it in vain
	expiries  int          // how often a reservation of room for it has expired
	cutoff    core.Instant // when the last one did
}

// A savedAge is the wait of a task that has left its lane without having had its turn. The lane to
// which it comes gets that age.
type savedAge struct {
	age        age
	since      core.Instant // as in waiting
	left       core.Instant // when it left the lane
	shortSince core.Instant // as in lane
}

// saveAge returns the wait of a task that was just taken out of a lane.
func saveAge(now core.Instant, l *lane, w *waiting) *savedAge {
	return &savedAge{age: l.age, since: w.since, left: now, shortSince: l.shortSince}
}

// restoreAge gives a lane the age of a task that comes to it, unless the lane has had a turn since.
func (l *lane) restoreAge(c *savedAge) {
	l.shortSince = cmp.Or(l.shortSince, c.shortSince)
	if l.age.since <= c.left && l.age.overtaken < c.age.overtaken {
		l.age = c.age
	}
}

// countOvertaken counts the start of a task against all lanes that it overtakes.
func (m *Machine) countOvertaken(now core.Instant, spec *wire.Spec, job *jobShare, came int64, order uint64, h *host) {
	for _, l := range m.queue.order {
		if l.tasks.len() == 0 || l.age.overtaken >= 2*maxOvertaken {
			continue
		}
		w := l.tasks.items[0]
		steps := time.Duration(spec.Priority - w.spec.Priority)
		isEarly := came < w.came+int64(patience)
		if w.needs != "" { // later tasks may go first only because they are smaller
			isEarly = came < w.came || came == w.came && order <= w.order
		}
		inOrder := l.job == job && steps >= 0 && isEarly
		if inOrder || now.Sub(w.since) < steps*PriorityWorth {
			continue
		}
		p := m.plainPlacement(laneKey{}, *w)
		if shareKey(spec, w.spec) || p.objection(h) == "" && !m.blocked(w.spec, w.parent) && !m.awaitsTurn(*w) {
			l.age.overtaken++
		}
	}
}

// shareKey reports whether two tasks have an exclusive or at-most key in common.
func shareKey(a, b *wire.Spec) bool {
	return a.Exclusive != "" && a.Exclusive == b.Exclusive ||
		slices.ContainsFunc(a.AtMost, func(key *wire.Amount) bool { return amountOf(b.AtMost, key.Name) > 0 })
}

func patienceOf(spec *wire.Spec) time.Duration {
	if spec.Priority > 0 {
		return patienceHigh
	}
	return patience
}

// overdue reports whether the first task of a lane has been overtaken so often, and for so
// long, that it goes first. Each task of its user that went first and still runs makes the
// wait four times as long, or a user with long tasks would take all slots one by one.
func (m *Machine) overdue(now core.Instant, l *lane) bool {
	if l.age.overtaken < maxOvertaken || l.tasks.len() == 0 {
		return false
	}
	user := l.job.user
	w := l.tasks.first()
	return now.Sub(max(w.since, l.age.since)) >= patienceOf(w.spec)<<(2*min(len(user.promoted)+l.age.lapses, maxBackoff))
}

// promoteOverdue assigns the overdue tasks that can start now, whatever their users' shares are.
func (m *Machine) promoteOverdue(now core.Instant) {
	var lanes []*lane
	for _, l := range m.queue.order {
		if m.overdue(now, l) {
			lanes = append(lanes, l)
		}
	}
	slices.SortStableFunc(lanes, longerWaiting)
	for _, l := range lanes {
		if !m.open(now, l) || !m.overdue(now, l) || m.yields(now, l) {
			continue
		}
		h, _ := m.pick(now, l.place)
		if h == nil {
			m.noteRoomierWait(now, l, l.place)
			continue
		}
		if h.hasRefused(l.place.payload()) { // a try there must not use up its turn
			continue
		}
		// Younger lanes of the user wait anew. The others do not, so each has its turn.
		since, user := l.waitsSince(), l.job.user
		for _, o := range m.queue.order {
			if o.job.user == user && o.tasks.len() > 0 && o.waitsSince() > since {
				o.age.since = now
			}
		}
		w := l.take()
		user.promoted = append(user.promoted, w.id)
		m.assign(now, l.place, w, h)
	}
}

func (l *lane) waitsSince() core.Instant { return max(l.tasks.first().since, l.age.since) }

func longerWaiting(a, b *lane) int { return cmp.Compare(a.waitsSince(), b.waitsSince()) }

// yields reports whether a task of a higher priority can start now, and still goes before the
// first task of a lane.
func (m *Machine) yields(now core.Instant, l *lane) bool {
	w := l.tasks.first()
	return slices.ContainsFunc(m.queue.order, func(o *lane) bool {
		return o.tasks.len() > 0 && now.Sub(w.since) < time.Duration(o.tasks.first().spec.Priority-w.spec.Priority)*PriorityWorth &&
			!m.blocked(o.tasks.first().spec, o.tasks.first().parent) && !m.lacksRoom(now, o)
	})
}

// lacksRoom says whether the first task of a lane waits for nothing but more than a free slot.
func (m *Machine) lacksRoom(now core.Instant, l *lane) bool {
	first := l.tasks.first()
	return !m.blocked(first.spec, first.parent) && !m.anywhere(m.placementIn(now, l.key, first))
}

// endPromotion records that a task has neither a plan nor a grant any more.
func (u *userShare) endPromotion(id core.TaskID) {
	u.promoted = slices.DeleteFunc(u.promoted, func(other core.TaskID) bool { return other == id })
}
