package ledger

import (
	"cmp"
	"fmt"

	"hb/core"
	"hb/core/text/shellwords"
	"hb/core/wire"
)

// This file keeps one user from using up a limit that all share. On top of each limit lie three
// reserves, each a tenth of it: one for all, one also for the tasks of schedules, and one only for
// administrators. Only who holds little may use them: at most a hundredth of the limit, or an
// administrator half of it. Failure hooks need no reserve, for they are never refused.

// A tier is how many of the reserves a request may use.
type tier int

const (
	noTier tier = iota // below core.FeaturesReserves
	userTier
	scheduleTier
	adminTier
)

// ceiling returns a limit together with the reserves of a tier.
func (t tier) ceiling(limit int) int { return limit + int(t)*(limit/10) }

// admits reports whether the total of all users may grow to total, of which own is the
// requester's.
func (t tier) admits(limit, total, own int) bool {
	share := limit / 100
	if t == adminTier {
		share = limit / 2
	}
	return total <= limit || total <= t.ceiling(limit) && own <= share
}

func (s *State) tierOf(admin, scheduled bool) tier {
	switch {
	case s.features < core.FeaturesReserves:
		return noTier
	case admin:
		return adminTier
	case scheduled:
		return scheduleTier
	}
	return userTier
}

// An accountKey names whom a task counts against: a user, or the schedules of a user.
type accountKey struct {
	user      string
	scheduled bool
}

// An account is what the tasks of one accountKey, or of one pool, hold.
type account struct {
	open, openBytes int
	added           int // the part of openBytes that workers have added
}

func (a account) plus(b account) account {
	return account{open: a.open + b.open, openBytes: a.openBytes + b.openBytes, added: a.added + b.added}
}

// accountOf returns the account of a new task, and creates it if there is none.
func (x *index) accountOf(t *wire.Task) *account {
	if t.N > 0 {
		if parent := x.taskOf(t); parent != nil {
			return parent.account
		}
	}
	key := accountKey{t.Spec.By, t.Schedule != ""}
	if x.accounts[key] == nil {
		x.accounts[key] = &account{}
	}
	return x.accounts[key]
}

// held returns what an open task holds, times sign.
func (e *entry) held(sign int) account {
	tasks := 1
	if e.task.Held {
		tasks += int(e.task.Elements)
	}
	return account{open: sign * tasks, openBytes: sign * e.size, added: sign * e.added.bytes}
}

// charge adds an open task to its account and its pool, or with sign -1 takes it out.
func (x *index) charge(e *entry, sign int) {
	held := e.held(sign)
	*e.account = e.account.plus(held)
	x.addedBytes += held.added
	x.pools.countOpen(QueueOf(e.task), held)
}

// queueBytes returns the bytes of an account that count against the queue.
func (s *State) queueBytes(a account) int {
	if s.features < core.FeaturesPoolShares {
		return a.openBytes
	}
	return a.openBytes - a.added
}

// allQueueBytes is queueBytes for all open tasks.
func (s *State) allQueueBytes() int {
	return s.queueBytes(account{openBytes: s.tasks.openBytes, added: s.tasks.addedBytes})
}

// room refuses a task, with so many elements, when too many are open. Origin is as in wire.Task.
func (s *State) room(spec *wire.Spec, origin string, scheduled bool, elements int) *wire.Verdict {
	var own account
	if a := s.tasks.accounts[accountKey{spec.By, scheduled}]; a != nil && !spec.Exec { // hb exec gets the reserve despite its caller's batches
		own = *a
	}
	t := s.tierOf(ByAdmin(spec), scheduled)
	if t.admits(s.bounds.open, s.Open()+elements+1, own.open+elements+1) && t.admits(s.bounds.openBytes, s.allQueueBytes()+1, s.queueBytes(own)+1) {
		return nil
	}
	if (Pools{s}).hasRoom(cmp.Or(origin, spec.Pool), t, own, elements+1) {
		return nil
	}
	v := refuse(core.CodeBusy, "the queue has no room for %d more: %d tasks are waiting or running, and the limit is %d", elements+1, s.Open(), s.bounds.open)
	if s.Open()+elements+1 <= s.bounds.open {
		v = refuse(core.CodeBusy, "the queue is full: the %d tasks that are waiting or running take %d bytes, and the limit is %d", s.Open(), s.allQueueBytes(), s.bounds.openBytes)
	}
	v.Hint = "try again when some have ended"
	if user, open := s.Busiest(); t != noTier && user != "" {
		v.Hint += fmt.Sprintf("; %d are %s's, and hb task cancel --by %s cancels those", open, user, shellwords.Quote(user))
	}
	return v
}

// QueueFull reports whether the open tasks are within a hundredth of their limit, or beyond it:
// tasks keep ending while a user's submits are refused.
func (s *State) QueueFull() bool {
	return s.Open() >= s.bounds.open-s.bounds.open/100 || s.allQueueBytes() >= s.bounds.openBytes-s.bounds.openBytes/100
}

// Busiest returns the user with the most open tasks, and their number.
func (s *State) Busiest() (user string, open int) {
	for key, a := range s.tasks.accounts { // the greatest is the same in any order
		if a.open > open || a.open == open && open > 0 && key.user < user {
			user, open = key.user, a.open
		}
	}
	return user, open
}

// roomForSchedule reports whether a user may add another schedule.
func (s *State) roomForSchedule(spec *wire.Spec) bool {
	own := 1
	for _, sc := range s.schedules {
		if sc.Spec.By == spec.By {
			own++
		}
	}
	return s.tierOf(ByAdmin(spec), false).admits(MaxSchedules, len(s.schedules)+1, own)
}

// forgetOldest keeps the records of tasks that ended within their bounds.
func (s *State) forgetOldest() {
	if s.archives() {
		s.moveOldest()
		return
	}
	// Elements that have ended count, but stay for as long as others of their task have not.
	for x := &s.tasks; x.ended.len() > 0 && (x.ended.len() > s.bounds.records || x.endedBytes > s.bounds.recordBytes); {
		s.forget(x.ended.entries()[0])
	}
}

// checkAccounts checks that the accounts add up to the index.
func (s *State) checkAccounts() error {
	var open, bytes int
	for _, a := range s.tasks.accounts { // sums are the same in any order
		open, bytes = open+a.open, bytes+a.openBytes
	}
	if open != s.Open() || bytes != s.tasks.openBytes {
		return fmt.Errorf("the accounts have %d open tasks of %d bytes, the index %d of %d", open, bytes, s.Open(), s.tasks.openBytes)
	}
	return Pools{s}.check()
}
