// Package exclude holds back a member that fails a job's tasks. Such a member has free slots
// soonest, and would take most of a list. The package is a pure part of the leader's dispatcher;
// a new leader starts without evidence.
//
// After two failures in a row, or more if the job often fails, a member gets the job's tasks one at
// a time, with a pause that doubles from a second up to MaxWait. A success there ends that. Nobody
// is held back while the others fail too.
//
// Bad lines can look like a bad member, so blame takes more: see Finding. The generated workloads
// of core/sim/balance judge every change of these rules.
package exclude

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// MaxWait is the longest pause.
const MaxWait = 10 * time.Minute

const (
	minStreak = 2
	// chance is how unlikely a streak must be to hold a member back. Its square proves a fault.
	chance = 0.002
	// A task that runs four times as long as any failure, and outlast more, ends a streak like a success.
	outlast = 10 * time.Second
	// A streak is forgotten after forgetAfter and forgetRuns successes elsewhere.
	forgetAfter = time.Hour
	forgetRuns  = 8
	// reportFor is how long after its last failure a member is among the Findings.
	reportFor = 15 * time.Minute
	maxJobs   = 4096
)

// A Job is a list, a schedule or a named task. The zero value is none, and has no evidence.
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
	Hung    bool   // it ran until its time limit
}

// A Tracker holds the evidence. The zero value has none.
type Tracker struct {
	jobs    map[Job]*job
	results uint64
}

type counts struct{ successes, failures int }

type job struct {
	counts
	streaks   map[core.NodeID]*streak
	succeeded map[core.NodeID]bool
	ended     int          // streaks that a success has ended
	lastGood  core.Instant // the latest start of a task that succeeded
	used      uint64       // Tracker.results at its last result
}

// A streak is a member's failures in a row.
type streak struct {
	Finding
	first          Result
	firstEnd, last core.Instant  // when the first and the last failure ended
	marked         core.Instant  // and the last one that counts in Apart
	vindicated     core.Instant  // when one of the tasks first ran elsewhere
	alone          bool          // a task that started elsewhere during the first failure has succeeded
	pause, longest time.Duration // pause is 0 until the member is held back
	before         counts        // the job's, until the streak began
}

// A Finding is a member that is held back.
type Finding struct {
	Job      Job
	Last     Result
	Failures int // in a row
	Apart    int // those before each of which a new task succeeded elsewhere
	// Proven reports that its tasks ran elsewhere, or that the job's results there cannot explain its failures.
	Proven bool
	// Excused reports that another member that failed alike has since succeeded, as after an outage.
	Excused bool
}

// Record takes the result of a task.
func (t *Tracker) Record(now core.Instant, key Job, r Result) {
	if key == (Job{}) {
		return
	}
	j := t.touch(key)
	s := j.streaks[r.Member]
	switch {
	case r.Failure == "":
		j.successes++
		if s != nil && (s.pause == 0 || r.Started >= s.first.Started) { // an older task says nothing of it now
			j.ended++
			delete(j.streaks, r.Member)
		}
		j.succeeded[r.Member], j.lastGood = true, max(j.lastGood, r.Started)
		recovered := s != nil && s.pause > 0 && j.streaks[r.Member] == nil
		maps.DeleteFunc(j.streaks, func(_ core.NodeID, s *streak) bool {
			s.Excused = s.Excused || recovered && !s.Proven && s.Apart == 0
			s.alone = s.alone || s.first.Started <= r.Started && r.Started <= s.firstEnd
			return now.Sub(s.last) >= forgetAfter && j.successes-s.before.successes >= forgetRuns
		})
		return
	case s == nil:
		s = &streak{Finding: Finding{Job: key}, marked: now, vindicated: core.Never, before: j.counts, first: r, firstEnd: now}
		j.streaks[r.Member] = s
	case s.Failures == 1 && s.Last.Task == r.Task: // that may be the task's fault
		return
	case r.Started.Sub(s.last) >= s.pause:
		s.pause = min(2*s.pause, MaxWait)
	}
	j.failures, s.Excused = j.failures+1, false
	s.Failures, s.Last, s.last, s.longest = s.Failures+1, r, now, max(s.longest, now.Sub(r.Started))
	// Each streak counts once in the job's rate of failures, so that an outage does not raise it.
	if rate := float64(j.ended) / float64(j.successes+1); s.Failures >= minStreak && math.Pow(min(rate, 0.5), float64(s.Failures)) < chance {
		s.pause = max(s.pause, time.Second)
		if r.Hung && !j.succeeded[r.Member] { // each trial would delay a task for that long
			s.pause = max(s.pause, min(4*s.longest, MaxWait))
		}
	}
	if j.lastGood > s.marked {
		s.Apart, s.marked = s.Apart+1, now
		s.Proven = s.Proven || j.likelihood(s) < chance*chance
	}
}

// likelihood returns the probability that a sound member has a streak, given the results elsewhere
// meanwhile (Fisher's exact test). Failures without a success between them may be adjacent bad lines
// or an outage, and do not count.
func (j *job) likelihood(s *streak) float64 {
	p, good, bad := 1.0, j.successes-s.before.successes, j.failures-s.before.failures-s.Failures
	for i := 1; i <= s.Apart; i++ {
		p *= float64(bad+i) / float64(good+bad+i)
	}
	return p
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
		t.jobs[key] = &job{streaks: map[core.NodeID]*streak{}, succeeded: map[core.NodeID]bool{}}
	}
	t.jobs[key].used = t.results
	return t.jobs[key]
}

// Vindicate records that a task has run elsewhere after the failure r. If it had started, an outage
// may have ended in between, so proof takes a success at the same time, or a later such failure.
func (t *Tracker) Vindicate(now core.Instant, key Job, r Result, unstarted bool) {
	if s := cmp.Or(t.jobs[key], &job{}).streaks[r.Member]; s != nil && (r.Task == s.first.Task || r.Started > s.first.Started) {
		s.Proven = s.Proven || unstarted || s.alone && r.Task == s.first.Task || r.Started > s.vindicated
		s.vindicated = min(s.vindicated, now)
	}
}

// Forgive ends a member's streaks in the jobs that match.
func (t *Tracker) Forgive(member core.NodeID, match func(Job) bool) {
	for key, j := range t.jobs { // in any order: each by itself
		if j.streaks[member] != nil && match(key) {
			delete(j.streaks, member)
		}
	}
}

// Failing reports whether the job's last task on some member has failed.
func (t *Tracker) Failing(key Job) bool { return t.jobs[key] != nil && len(t.jobs[key].streaks) > 0 }

// Works reports whether a job has succeeded on a member, which is not held back.
func (t *Tracker) Works(key Job, member core.NodeID) bool {
	j := t.jobs[key]
	return j != nil && j.succeeded[member] && (j.streaks[member] == nil || j.streaks[member].pause == 0)
}

// A Member is one that may run a job.
type Member struct {
	ID     core.NodeID
	Starts []core.Instant // of its tasks of the job, the oldest first
}

// A Suspect is a member that should get a job's task only if no other has room, unless it is Excused.
type Suspect struct {
	Finding
	Paused bool // not even then
}

// Suspects returns the members that are held back. A running task delays the next one only until it
// has lasted twice as long as any failure, since it will then probably succeed.
func (t *Tracker) Suspects(now core.Instant, key Job, members []Member) (list []Suspect) {
	if !t.Failing(key) || len(members) < 2 {
		return nil
	}
	j, failing, works, longestRun := t.jobs[key], 0, false, time.Duration(0)
	for _, m := range members {
		s := cmp.Or(j.streaks[m.ID], &streak{})
		if i, _ := slices.BinarySearch(m.Starts, s.last); i < len(m.Starts) && !s.Proven && now.Sub(m.Starts[i]) > 4*s.longest+outlast {
			delete(j.streaks, m.ID)
		}
		failing, works = failing+min(1, s.Failures), works || j.succeeded[m.ID] && s.pause == 0
		if i, _ := slices.BinarySearch(m.Starts, s.first.Started); i < len(m.Starts) {
			longestRun = max(longestRun, now.Sub(m.Starts[i]))
		}
	}
	// Others do not fail alike if a task there runs much longer than this member takes to fail.
	allFail := !works && 2*failing > len(members) // the rest have no result yet
	for _, m := range members {
		if s := j.streaks[m.ID]; s != nil && s.pause > 0 && (!allFail || s.Proven || longestRun > 2*s.longest) {
			running := len(m.Starts) > 0 && now.Sub(slices.Max(m.Starts)) < max(s.pause, 2*s.longest)
			list = append(list, Suspect{s.Finding, running || !s.Excused && now.Sub(s.last) < s.pause})
		}
	}
	return list
}

// Findings returns the members that have lately failed in a row, in the order of their last tasks.
func (t *Tracker) Findings(now core.Instant) (list []Finding) {
	for _, j := range t.jobs { // in any order: sorted below
		for _, s := range j.streaks { // likewise
			if s.pause > 0 && !s.Excused && now.Sub(s.last) < reportFor {
				list = append(list, s.Finding)
			}
		}
	}
	slices.SortFunc(list, func(a, b Finding) int {
		return cmp.Or(slices.Compare(a.Last.Task[:], b.Last.Task[:]), cmp.Compare(a.Last.Member, b.Last.Member))
	})
	return list
}
