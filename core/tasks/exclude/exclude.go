// Package exclude holds back a member that fails a job's tasks. Such a member has free slots
// soonest, and would take most of a list. The package is a pure part of the leader's dispatcher;
// a new leader starts without evidence. The rule is:
//
//  1. A member is failing when it has failed more of a job's tasks in a row than twice what the
//     median member ever has; failures that overlap count as one.
//  2. While a member that is not failing runs the job, the failing one gets only one task per pause,
//     which doubles from 1 s to 10 min, and of a list it gets the last waiting line.
//  3. A success there ends that.
//
// Tracker.Record counts the failures and carries out the third sentence. Tracker.Failing carries
// out the other two, except that the dispatcher chooses the line.
//
// At most half of a job's members are failing, and none pauses unless another runs the job. So a
// wrong guess never stops a job. The price is that a broken member takes the list if it alone has
// room, which looks exactly like a list of bad lines. The generated workloads of core/sim/balance
// judge every change of the rule.
package exclude

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// MaxWait is the longest pause.
const MaxWait = 10 * time.Minute

const (
	firstPause = time.Second
	// keepLongest is how long a streak counts as a member's longest, so that an outage is forgotten.
	keepLongest = 24 * time.Hour
	// reportFrom is how many failures in a row put a member among the Findings, and reportFor is for
	// how long after the last one.
	reportFrom = 2
	reportFor  = 15 * time.Minute
	maxJobs    = 4096
)

// A Job is a list, a schedule, or a user's single tasks of one name and program.
type Job struct {
	User, Name, Program, Schedule string
	List                          core.TaskID
}

// A Result is the end of an attempt.
type Result struct {
	Task    core.TaskID
	Member  core.NodeID
	Spec    *wire.Spec
	Started core.Instant
	Failure string // how it failed; empty for a success
}

// A Tracker holds the evidence. The zero value has none.
type Tracker struct {
	jobs    map[Job]*job
	results uint64
}

type job struct {
	members map[core.NodeID]record
	streaks int    // members whose last task has failed
	used    uint64 // Tracker.results at its last result
}

// A record is how a job has fared on one member.
type record struct {
	streak    streak
	longest   int          // the length of its longest streak
	longestAt core.Instant // when a streak last had that length
	succeeded bool         // at some time
}

// A streak is a member's failures in a row. The zero value is none.
type streak struct {
	Finding
	length int          // failures that overlap count as one
	began  core.Instant // when the task of its first failure started
	ended  core.Instant // when the last failure that counts ended
}

// A Finding describes a member's failures in a row.
type Finding struct {
	Job      Job
	Last     Result
	Failures int  // including those that overlap
	Proven   bool // a command that could not start there has started elsewhere
}

// Record takes the result of a task.
func (t *Tracker) Record(now core.Instant, key Job, r Result) {
	j := t.touch(key)
	m := j.members[r.Member]
	if r.Failure == "" {
		m.succeeded = true
		if r.Started >= m.streak.began { // an older task says nothing about the member now
			m.streak = streak{}
		}
		j.set(r.Member, m)
		return
	}
	s := &m.streak
	if s.length == 0 {
		s.began = r.Started
	}
	if s.length == 0 || r.Started >= s.ended {
		s.length++
		s.ended = now
	}
	s.Job, s.Last = key, r
	s.Failures++
	if s.length >= m.longestStreak(now) {
		m.longest, m.longestAt = s.length, now
	}
	j.set(r.Member, m)
}

// set replaces a member's record.
func (j *job) set(id core.NodeID, m record) {
	j.streaks += min(1, m.streak.length) - min(1, j.members[id].streak.length)
	j.members[id] = m
}

func (m *record) longestStreak(now core.Instant) int {
	if now.Sub(m.longestAt) > keepLongest {
		return m.streak.length
	}
	return m.longest
}

// A Member is one that may run a job.
type Member struct {
	ID    core.NodeID
	Runs  bool         // it has a task of the job
	Start core.Instant // of the latest such task
}

// A FailingMember gets a job's task only if no other member has room.
type FailingMember struct {
	Finding
	Held   bool // another member runs the job, so this one gets one task per pause
	Paused bool // it is held, and its pause is not over
}

// Failing returns those of a job's members that are failing, in the same order.
func (t *Tracker) Failing(now core.Instant, key Job, members []Member) (list []FailingMember) {
	if !t.HasFailures(key) {
		return nil
	}
	j := t.jobs[key]
	limit := 1 + 2*j.medianStreak(now, members)
	held := slices.ContainsFunc(members, func(m Member) bool { return m.Runs && j.members[m.ID].streak.length < limit })
	for _, m := range members {
		s := j.members[m.ID].streak
		if s.length < limit {
			continue
		}
		pause := min(firstPause<<min(s.length-limit, 10), MaxWait)
		sinceStart := now.Sub(max(m.Start, s.Last.Started))
		list = append(list, FailingMember{Finding: s.Finding, Held: held, Paused: held && sinceStart < pause})
	}
	return list
}

// medianStreak returns the lower median of the longest streaks of the members that have had the
// job, or 0 if only one has.
func (j *job) medianStreak(now core.Instant, members []Member) int {
	var longest []int
	for _, m := range members {
		if r, known := j.members[m.ID]; known || m.Runs {
			longest = append(longest, r.longestStreak(now))
		}
	}
	if len(longest) < 2 {
		return 0
	}
	slices.Sort(longest)
	return longest[(len(longest)-1)/2]
}

// touch returns a job's evidence. At maxJobs, it forgets those without a recent result.
func (t *Tracker) touch(key Job) *job {
	t.results++
	if t.jobs == nil {
		t.jobs = map[Job]*job{}
	}
	if len(t.jobs) >= maxJobs {
		maps.DeleteFunc(t.jobs, func(_ Job, j *job) bool { return j.used+maxJobs/2 < t.results })
	}
	if t.jobs[key] == nil {
		t.jobs[key] = &job{members: map[core.NodeID]record{}}
	}
	t.jobs[key].used = t.results
	return t.jobs[key]
}

// Prove records that a command which could not start on a member has started elsewhere.
func (t *Tracker) Prove(key Job, member core.NodeID) {
	if !t.HasFailures(key) {
		return
	}
	j := t.jobs[key]
	if m := j.members[member]; m.streak.length > 0 {
		m.streak.Proven = true
		j.set(member, m)
	}
}

// Forgive ends a member's streaks in the jobs that match.
func (t *Tracker) Forgive(member core.NodeID, match func(Job) bool) {
	for key, j := range t.jobs { // in any order: each by itself
		if j.streaks == 0 {
			continue
		}
		if m := j.members[member]; m.streak.length > 0 && match(key) {
			m.streak = streak{}
			j.set(member, m)
		}
	}
}

// HasFailures reports whether the job's last task on some member has failed.
func (t *Tracker) HasFailures(key Job) bool {
	j := t.jobs[key]
	return j != nil && j.streaks > 0
}

// Succeeded reports whether a job has ever succeeded on a member.
func (t *Tracker) Succeeded(key Job, member core.NodeID) bool {
	j := t.jobs[key]
	return j != nil && j.members[member].succeeded
}

// Findings returns the members that have lately failed in a row, in the order of their last tasks.
func (t *Tracker) Findings(now core.Instant) (list []Finding) {
	for _, j := range t.jobs { // in any order: sorted below
		if j.streaks == 0 {
			continue
		}
		for _, m := range j.members { // likewise
			if m.streak.Failures >= reportFrom && now.Sub(m.streak.ended) < reportFor {
				list = append(list, m.streak.Finding)
			}
		}
	}
	slices.SortFunc(list, func(a, b Finding) int {
		return cmp.Or(slices.Compare(a.Last.Task[:], b.Last.Task[:]), cmp.Compare(a.Last.Member, b.Last.Member))
	})
	return list
}
