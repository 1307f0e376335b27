// Package exclude keeps a job from a member on which only that member fails it. Such a member has
// free slots soonest, and would take most of a list. The idea is Spark's excludeOnFailure. The
// package is a pure part of the leader's dispatcher; a new leader starts without evidence.
//
// A member is a suspect once it has failed two tasks of a job in a row, or more if the job's tasks
// fail now and then anyway. It gets no more of them until the others have shown what they do. If
// they fail too, it is treated like them. Otherwise it gets single trials: after 4 successes
// elsewhere or 2 seconds, then after 16 or a minute, and then four times as late each time. One
// success clears it.
package exclude

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hb/core"
)

// MaxWait is the longest that a member goes without a trial.
const MaxWait = 10 * time.Minute

const (
	minStreak = 2
	// firstTrial comes soon, because a healthy member may have drawn two bad lines.
	firstTrial = 2 * time.Second
	// chance is how unlikely a streak must be, at the rate at which the job fails anyway.
	chance = 0.002
	// A suspect waits for the others' results only for waitIdle if none of them runs the job. If most
	// members fail, it waits for waitMost, and only if its failures took less than atOnce.
	atOnce   = 100 * time.Millisecond
	waitMost = 2 * time.Second
	waitIdle = 10 * time.Second
	// A streak is forgotten after forgetAfter and forgetRuns successes elsewhere, or after maxAge.
	forgetAfter = time.Hour
	forgetRuns  = 8
	maxAge      = 48 * time.Hour
	// reportFor is how long after its last failure a member is among the Findings.
	reportFor = 15 * time.Minute
	maxJobs   = 4096
)

// A Job is a list, a schedule or a named task. The zero value is none, and has no evidence.
type Job struct {
	User, Name string
	List       core.TaskID
	Schedule   string
}

// A Result is the end of an attempt.
type Result struct {
	Task    core.TaskID
	Member  core.NodeID
	Took    time.Duration
	Failure string // how it failed; empty for a success
}

// A Tracker holds the evidence. The zero value has none.
type Tracker struct {
	jobs     map[Job]*job
	findings map[findingKey]*job
	results  uint64
}

// A findingKey leaves out the list, so that a success in a later list withdraws the finding.
type findingKey struct {
	user, name, schedule string
	member               core.NodeID
}

type job struct {
	Job
	members   map[core.NodeID]*record
	successes int
	anyway    int    // failures that a success on the same member followed
	streaks   int    // members that have one
	used      uint64 // Tracker.results at its last result
}

// A record is what a member has made of a job.
type record struct {
	successes int
	succeeded core.Instant
	streak
}

// A streak is a member's failures in a row.
type streak struct {
	failures, trials    int
	first, second, last core.Instant
	longest             time.Duration
	result              Result // the last
	before              int    // the job's successes until then
}

// Record takes the result of a task.
func (t *Tracker) Record(now core.Instant, key Job, res Result) {
	if key == (Job{}) {
		return
	}
	j := t.touch(key)
	r := j.members[res.Member]
	if r == nil {
		r = &record{}
		j.members[res.Member] = r
	}
	j.expire(now, r)
	finding := findingKey{key.User, key.Name, key.Schedule, res.Member}
	switch {
	case res.Failure == "":
		j.successes, j.anyway = j.successes+1, j.anyway+r.failures
		r.successes, r.succeeded = r.successes+1, now
		j.endStreak(r)
		delete(t.findings, finding)
		return
	case r.failures == 0:
		r.first = now
		j.streaks++
	case r.failures == 1 && r.result.Task == res.Task: // that may be the task's fault
		return
	case r.failures == 1:
		r.second = now
	case j.suspects(r) && now.Sub(r.last) > res.Took && (j.successes > r.before || now.Sub(r.last) >= firstTrial):
		r.trials++
	}
	r.failures, r.last, r.result, r.before = r.failures+1, now, res, j.successes
	r.longest = max(r.longest, res.Took)
	t.findings[finding] = j
}

// Withdraw drops the finding about a member and a user's lists of a program.
func (t *Tracker) Withdraw(user, name string, member core.NodeID) {
	delete(t.findings, findingKey{user: user, name: name, member: member})
}

// touch returns a job's evidence. At maxJobs, it forgets those without a recent result.
func (t *Tracker) touch(key Job) *job {
	if t.results++; t.jobs == nil {
		t.jobs, t.findings = map[Job]*job{}, map[findingKey]*job{}
	}
	if len(t.jobs) >= maxJobs {
		maps.DeleteFunc(t.jobs, func(_ Job, j *job) bool { return j.used+maxJobs/2 < t.results })
		maps.DeleteFunc(t.findings, func(_ findingKey, j *job) bool { return t.jobs[j.Job] == nil })
	}
	j := t.jobs[key]
	if j == nil {
		j = &job{Job: key, members: map[core.NodeID]*record{}}
		t.jobs[key] = j
	}
	j.used = t.results
	return j
}

func (j *job) endStreak(r *record) {
	j.streaks -= min(1, r.failures)
	r.streak = streak{}
}

func (j *job) expire(now core.Instant, r *record) {
	if age := now.Sub(r.last); age >= maxAge || age >= forgetAfter && j.successes-r.before >= forgetRuns {
		j.endStreak(r)
	}
}

// rate returns the share of the job's tasks that fail on working members.
func (j *job) rate() float64 { return float64(j.anyway) / float64(1+j.anyway+j.successes) }

// limit returns how many failures in a row make a member a suspect.
func (j *job) limit(r *record) int {
	least := minStreak
	if r.successes > 0 && !j.List.IsZero() { // a list may have two bad lines
		least++
	}
	if j.rate() >= 0.5 {
		return math.MaxInt
	}
	return max(least, int(math.Ceil(math.Log(chance)/math.Log(j.rate()))))
}

func (j *job) suspects(r *record) bool { return r.failures >= minStreak && r.failures >= j.limit(r) }

// works reports whether the member shows that the job can succeed.
func (j *job) works(r *record) bool { return !j.suspects(r) && r.successes > 2*r.failures }

// trialDue reports whether a suspect may have one task. Trials stay frequent if they may fail by
// chance, and are rarer if a failure takes long.
func (j *job) trialDue(now core.Instant, r *record) bool {
	scale, age := math.Pow(4, float64(min(r.trials, 5))*(1-2*j.rate())), now.Sub(r.last)
	pause := time.Duration(scale / 4 * float64(time.Minute))
	if r.trials == 0 {
		pause = firstTrial
	}
	return age >= MaxWait || age/4 >= r.result.Took && (float64(j.successes-r.before) >= 4*scale || age >= pause)
}

// A Suspect is a member that should get a job's task only if no other has room.
type Suspect struct {
	Member   core.NodeID
	Failures int
	Excluded bool // not even then, unless as a trial
	Trial    bool // one is due
}

// Failing reports whether the job's last task on some member has failed.
func (t *Tracker) Failing(key Job) bool { return t.jobs[key] != nil && t.jobs[key].streaks > 0 }

// Works reports whether a job has succeeded on a member, and is not failing there.
func (t *Tracker) Works(key Job, member core.NodeID) bool {
	j := t.jobs[key]
	return j != nil && j.members[member] != nil && j.members[member].successes > 0 && !j.suspects(j.members[member])
}

// Suspects judges the members that may run a job, and never returns all of them. running reports
// whether a member has one of the job's tasks.
func (t *Tracker) Suspects(now core.Instant, key Job, members []core.NodeID, running func(core.NodeID) bool) (list []Suspect) {
	if !t.Failing(key) {
		return nil
	}
	j := t.jobs[key]
	failing, wait, succeeded := 0, waitIdle, core.Instant(math.MinInt64)
	for _, id := range members {
		r := cmp.Or(j.members[id], &record{})
		if j.expire(now, r); j.works(r) {
			succeeded = max(succeeded, r.succeeded)
		}
		if r.failures > 0 {
			failing++
		} else if wait == waitIdle && running(id) {
			wait = maxAge
		}
	}
	if 2*failing > len(members) {
		wait = waitMost
	}
	for _, id := range members {
		if r := j.members[id]; r != nil && j.suspects(r) && (succeeded >= r.first || failing < len(members)) {
			waits := now.Sub(r.second) < wait && (wait != waitMost || r.longest < atOnce)
			list = append(list, Suspect{id, r.failures, succeeded >= r.first || waits, j.trialDue(now, r) && !running(id)})
		}
	}
	return list
}

// A Finding is a member that has lately failed a job that succeeds elsewhere.
type Finding struct {
	Job      Job
	Last     Result
	Failures int // in a row
}

// Findings returns them, in the order of their last tasks.
func (t *Tracker) Findings(now core.Instant) (list []Finding) {
	for key, j := range t.findings { // in any order: sorted below
		r := j.members[key.member]
		if now.Sub(r.last) >= reportFor || !j.suspects(r) {
			continue
		}
		for _, o := range j.members { // in any order: one is enough
			if j.works(o) && o.succeeded >= r.first {
				list = append(list, Finding{j.Job, r.result, r.failures})
				break
			}
		}
	}
	slices.SortFunc(list, func(a, b Finding) int {
		return cmp.Or(slices.Compare(a.Last.Task[:], b.Last.Task[:]), cmp.Compare(a.Last.Member, b.Last.Member))
	})
	return list
}
