package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/wire"
)

// maxJobs is how many jobs of one user have a share of their own. Further ones join the user's
// single tasks, which bounds the number of lanes.
const maxJobs = 32

// A userKey names a user's tasks for one pool, or those without a pool. Slots that a pool's workers
// never give back thus cost the user nothing elsewhere.
type userKey struct{ name, pool string }

func userOf(spec *wire.Spec) userKey { return userKey{spec.GetBy(), spec.GetPool()} }

// A jobKey names a job: the elements of one task, the tasks of one schedule, or all other tasks
// of a user.
type jobKey struct {
	user     userKey
	parent   core.TaskID
	schedule string
	origin   string // the tasks that a pool's events start are a job of their own
}

func jobOf(t *wire.Task) jobKey {
	key := jobKey{user: userOf(t.GetSpec()), schedule: t.GetSchedule(), origin: t.GetOrigin()}
	copy(key.parent[:], t.GetParent())
	return key
}

func (k jobKey) compare(o jobKey) int {
	return cmp.Or(
		cmp.Compare(k.user.name, o.user.name), cmp.Compare(k.user.pool, o.user.pool),
		slices.Compare(k.parent[:], o.parent[:]), cmp.Compare(k.schedule, o.schedule), cmp.Compare(k.origin, o.origin),
	)
}

// A share is what a user or a job has of the cluster.
type share struct {
	slots  int   // of its open grants and plans
	served int64 // the turn in which it last got one
}

// compare orders shares by who is next: the one with fewer slots, then the one served longer ago.
func (s share) compare(o share) int {
	return cmp.Or(cmp.Compare(s.slots, o.slots), cmp.Compare(s.served, o.served))
}

type userShare struct {
	share
	jobs     int
	promoted []core.TaskID // its tasks that went first because they were overdue, and have not ended
}

// A jobShare exists while a job has a lane, a plan or a grant.
type jobShare struct {
	share
	key   jobKey
	user  *userShare
	lanes int
	open  heaped[*lane] // during a fill: its lanes that may still get a slot
}

// compare orders jobs by who is next: first by their users, then among one user's.
func (j *jobShare) compare(o *jobShare) int {
	return cmp.Or(j.user.compare(o.user.share), j.share.compare(o.share))
}

// shares are the accounts of fair share.
type shares struct {
	users map[userKey]*userShare
	jobs  map[jobKey]*jobShare
	turn  int64 // grows by two with each plan
}

// job returns the share of a job, and creates it if need be. A newcomer goes before the one that
// was served last, but not before others, so that a stream of newcomers starves nobody.
func (s *shares) job(key jobKey) *jobShare {
	if j := s.jobs[key]; j != nil {
		return j
	}
	newcomer := share{served: s.turn - 1}
	user := s.users[key.user]
	if user == nil {
		user = &userShare{share: newcomer}
		s.users[key.user] = user
	}
	if singles := (jobKey{user: key.user}); user.jobs >= maxJobs && key.schedule == "" && key != singles {
		return s.job(singles)
	}
	user.jobs++
	s.jobs[key] = &jobShare{share: newcomer, key: key, user: user, open: heaped[*lane]{less: earlier}}
	return s.jobs[key]
}

// serve counts a plan for a job.
func (s *shares) serve(j *jobShare, slots int) {
	s.turn += 2
	j.served, j.user.served = s.turn, s.turn
	s.add(j, slots, 0)
}

// add changes the slots and lanes of a job, and forgets a job that has neither.
func (s *shares) add(j *jobShare, slots, lanes int) {
	j.slots, j.user.slots, j.lanes = j.slots+slots, j.user.slots+slots, j.lanes+lanes
	if j.slots > 0 || j.lanes > 0 {
		return
	}
	delete(s.jobs, j.key)
	if j.user.jobs--; j.user.jobs == 0 {
		delete(s.users, j.key.user)
	}
}

// A contest is the jobs that have open lanes during one fill.
type contest []*jobShare

func (c *contest) enter(l *lane) {
	if l.job.open.len() == 0 {
		*c = append(*c, l.job)
	}
	l.job.open.push(l)
}

// next returns the lane whose first task has the next turn, or nil. The caller pops it from, or
// sinks it in, the open lanes of its job.
func (c *contest) next(now core.Instant) *lane {
	*c = slices.DeleteFunc(*c, func(j *jobShare) bool { return j.open.len() == 0 })
	best := [3]int64{math.MaxInt64, math.MaxInt64, math.MaxInt64} // rank, by priority from low to high
	for _, j := range *c {
		l := j.open.first()
		at := l.tasks.first().spec.GetPriority() + 1
		best[at] = min(best[at], l.rank)
	}
	var next *lane
	for _, j := range *c {
		l := j.open.first()
		if l.outranked(now, best) {
			continue
		}
		if next == nil {
			next = l
		} else if order := j.compare(next.job); order < 0 || order == 0 && earlier(l, next) {
			next = l
		}
	}
	return next
}

// end empties the open lanes of the jobs that are left.
func (c contest) end() {
	for _, j := range c {
		j.open.items = nil
	}
}

// outranked reports whether a task of a higher priority goes before the first of a lane whatever
// their shares are. It does if its rank is lower, until the other has waited what the difference
// in priority is worth.
func (l *lane) outranked(now core.Instant, best [3]int64) bool {
	w := l.tasks.first()
	for steps, rank := range best[w.spec.GetPriority()+1:] {
		if steps > 0 && rank < l.rank && now.Sub(w.since) < time.Duration(steps)*PriorityWorth {
			return true
		}
	}
	return false
}

// aheadOf says whose tasks hold the slots and go before a waiting task, to follow the reason why
// it waits. It returns "" if only the submitter's own tasks run and none goes before.
func (m *Machine) aheadOf(t *wire.Task) string {
	own := m.queue.shares.jobs[jobOf(t)]
	if own == nil {
		own = m.queue.shares.jobs[jobKey{user: userOf(t.Spec)}]
	}
	if own == nil || t.Spec.By == "" {
		return ""
	}
	self := waiting{rank: m.rank(t), order: t.Order, n: t.N, traits: traits{key: keyOf(t)}}
	precedes := before
	if m.startsBySize(t.Spec) { // a lane is sorted only when a slot is free
		precedes = larger
	}
	place := 0
	for _, l := range m.queue.order {
		if l.job != own {
			continue
		}
		for _, w := range l.tasks.items {
			if precedes(w, &self) && m.isQueued(w) {
				place++
			}
		}
	}
	waits := map[*jobShare]int{} // counted only as far as they can be ahead
	for _, l := range m.queue.order {
		for _, w := range l.tasks.items {
			if l.job == own || waits[l.job] > place {
				break
			}
			if m.isQueued(w) {
				waits[l.job]++
			}
		}
	}
	ahead, running := map[string]int{t.Spec.By: place}, map[string]int{}
	for j, n := range waits { // sums are the same in any order
		turns := place // jobs take turns
		if j.compare(own) < 0 {
			turns++
		}
		ahead[j.key.user.name] += min(n, turns)
	}
	for key, user := range m.queue.shares.users { // sums are the same in any order
		running[key.name] += user.slots
	}
	text := ""
	if list := countsByUser(ahead); list != "" {
		text = "; tasks ahead of it: about " + list
	}
	if list := countsByUser(running); list != "" && (text != "" || len(running) > 1) {
		text += "; slots in use: " + list
	}
	return text
}

// countsByUser lists the greatest counts, like "4 (alice), 1 (bob)".
func countsByUser(counts map[string]int) string {
	const most = 5
	users := slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(user string) bool { return counts[user] == 0 })
	slices.SortStableFunc(users, func(a, b string) int { return cmp.Compare(counts[b], counts[a]) })
	var words []string
	for _, user := range users[:min(most, len(users))] {
		words = append(words, fmt.Sprintf("%d (%s)", counts[user], cmp.Or(user, "unknown users")))
	}
	if len(users) > most {
		words = append(words, fmt.Sprintf("and those of %d more users", len(users)-most))
	}
	return strings.Join(words, ", ")
}
