package queue

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

const (
	// MaxOvertaken is how often a task may be overtaken before it can become overdue.
	MaxOvertaken = 8
	// Patience is how long it must also have waited.
	Patience = time.Minute
	// PatienceHigh is the same at high priority.
	PatienceHigh = 10 * time.Second
	// maxBackoff is how often a task's patience can be quadrupled.
	maxBackoff = 5
	// maxExpiries is up to how many of a lane's expired reservations are counted.
	maxExpiries = 8
)

// An age says how long the first task of a lane has been passed over.
type age struct {
	overtaken int          // by tasks that took a key or a machine that it could have used
	turn      core.Instant // when the lane last had a turn
	since     core.Instant // turn, or when it last had to let an older lane go first
	lapses    int          // how often keys were reserved for it in vain
	expiries  int          // how often a reservation of room for it has expired
	cutoff    core.Instant // when the last one did
}

// A Start describes a task that starts.
type Start struct {
	Spec    *wire.Spec
	Job     task.Job // as Charge has returned it
	ReadyAt int64
	Order   uint64
}

// CountOvertaken counts a start against each lane whose first task it overtakes. CouldHaveRun reports
// whether such a task could have used the same machine.
func (q *Queue) CountOvertaken(now core.Instant, s Start, couldHaveRun func(*task.Info) bool) {
	job := q.shares.jobs[s.Job]
	for _, l := range q.sorted {
		if l.Len() == 0 || l.IsStarving() {
			continue
		}
		e := l.First()
		isEarly := s.ReadyAt < e.ReadyAt+int64(Patience)
		if e.needs != "" { // later tasks may go first only because they are smaller
			isEarly = s.ReadyAt < e.ReadyAt || s.ReadyAt == e.ReadyAt && s.Order <= e.Order
		}
		inOrder := l.job == job && s.Spec.Priority >= e.Spec.Priority && isEarly
		if inOrder || e.YieldsTo(now, s.Spec.Priority) {
			continue
		}
		if task.ShareKey(s.Spec, e.Spec) || couldHaveRun(&e.Info) {
			l.age.overtaken++
		}
	}
}

// WasOvertaken reports whether the lane has been overtaken since its last turn.
func (l *Lane) WasOvertaken() bool { return l.age.overtaken > 0 }

// IsStarving reports whether the lane has been overtaken twice as often as it takes to become overdue.
func (l *Lane) IsStarving() bool { return l.age.overtaken >= 2*MaxOvertaken }

// PatienceOf returns how long a task waits before it can become overdue.
func PatienceOf(spec *wire.Spec) time.Duration {
	if spec.Priority > 0 {
		return PatienceHigh
	}
	return Patience
}

// IsOverdue reports whether the lane's first task has been overtaken so often, and for so long, that it
// goes first. Each task of its user that went first and still runs makes the wait four times as long,
// or a user with long tasks would take all slots one by one.
func (l *Lane) IsOverdue(now core.Instant) bool {
	if l.age.overtaken < MaxOvertaken || l.Len() == 0 {
		return false
	}
	backoff := min(len(l.job.user.promoted)+l.age.lapses, maxBackoff)
	return now.Sub(l.WaitsSince()) >= PatienceOf(l.First().Spec)<<(2*backoff)
}

// WaitsSince returns since when the lane's first task has waited for a turn. The lane must not be empty.
func (l *Lane) WaitsSince() core.Instant { return max(l.First().Since, l.age.since) }

// LongerWaiting orders lanes by WaitsSince.
func LongerWaiting(a, b *Lane) int { return cmp.Compare(a.WaitsSince(), b.WaitsSince()) }

// Promote records that the first task of an overdue lane is about to go first. The user's younger lanes
// wait anew. The others do not, so each has its turn.
func (q *Queue) Promote(now core.Instant, l *Lane) {
	since := l.WaitsSince()
	user := l.job.user
	for _, other := range q.sorted {
		if other.job.user == user && other.Len() > 0 && other.WaitsSince() > since {
			other.age.since = now
		}
	}
	user.promoted = append(user.promoted, l.First().ID)
}

// EndPromotion records that a task of a user has neither a plan nor a grant any more.
func (q *Queue) EndPromotion(user task.User, id core.TaskID) {
	if u := q.shares.users[user]; u != nil {
		u.promoted = slices.DeleteFunc(u.promoted, func(other core.TaskID) bool { return other == id })
	}
}

// HadTurn records that the lane has been served, so that its next task begins to wait.
func (l *Lane) HadTurn(now core.Instant) { l.age = age{turn: now, since: now} }

// HadLineServed records that a line behind the first has started. The first keeps its wait, but
// the other lines no longer count as older than a later reservation.
func (l *Lane) HadLineServed(now core.Instant) { l.age.turn = now }

// ShortSince returns the value of task.Wait.ShortSince.
func (l *Lane) ShortSince() core.Instant { return l.shortSince }

// BeginShortWait records that a task of the lane waits for a machine with more memory.
func (l *Lane) BeginShortWait(now core.Instant) { l.shortSince = cmp.Or(l.shortSince, now) }

// Cutoff returns the time up to which granted runs count as older than the lane's first task.
func (l *Lane) Cutoff() core.Instant { return max(l.WaitsSince(), l.age.cutoff) }

// Expiries returns how many reservations for the lane's first task have expired.
func (l *Lane) Expiries() int { return l.age.expiries }

// NoteExpiry records that a reservation for the lane's first task has expired. All present runs then count as older.
func (l *Lane) NoteExpiry(now core.Instant) {
	l.age.cutoff = now
	l.age.expiries = min(l.age.expiries+1, maxExpiries)
}

// KeyHold returns how long keys may be reserved for the lane's first task.
func (l *Lane) KeyHold() time.Duration { return Patience << l.age.lapses }

// NoteLapse records that keys were reserved for the lane's first task in vain. The lane starves again
// once another task has overtaken it, which shows that the holder of the keys did end.
func (l *Lane) NoteLapse(now core.Instant) {
	l.age = age{overtaken: 2*MaxOvertaken - 1, turn: now, since: now, lapses: min(l.age.lapses+1, 2*maxBackoff)}
}
