// Package jobstate holds the state of a job, which is a set of problems. The alerts and all views read it.
//
// A problem has a kind, a cause, and a machine or the whole job. A machine has at most one problem, because the
// failure of a command says more than an absence. [Apply] is the only function that changes a set, and
// hb-alerts(7) has its rules as a table.
//
// A nil state is that of a job which works. A state without problems is that of a job whose last problem has ended
// without a successful run, as by an edit, so that its next success is still a recovery. No function changes its arguments.
package jobstate

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// The kinds of problems.
const (
	Failed  = "failed"  // the command has failed
	Away    = "away"    // a run has no result: it did not start, was interrupted, or is on a silent machine
	Overdue = "overdue" // the job has not succeeded in time
)

// kinds are in the order in which a state lists them.
var kinds = []string{Failed, Away, Overdue}

// WholeJob stands in the place of a machine's ID for a problem that belongs to no machine.
const WholeJob = 0

// News is what a run, the clock or an edit shows about a job.
type News struct {
	Cause      *wire.JobCause // the run, if there is one
	Order      uint64         // its place among the job's runs
	ByNonAdmin bool           // an ordinary user had a hand in it

	// Failed and Away are the sorted machines on which the run has a problem of that kind.
	Failed, Away []uint64
	// Absence describes the machines without a result, if Cause is about others.
	Absence *wire.JobCause

	// These are set once the run has ended.
	Worked    map[uint64]bool           // the machines on which it has succeeded
	Selects   func(machine uint64) bool // whether the job must still succeed on a machine
	Succeeded bool                      // it has succeeded as a whole
	SkipsDown bool                      // it has --skip-down

	Overdue bool // the time for a success is over
	InTime  bool // it is not over any more
}

// A problem is that of one machine. A state stores those of one run together.
type problem struct {
	kind    string
	machine uint64
	order   uint64
	cause   *wire.JobCause
}

// Apply returns the state of a job after some news. The job has recovered if old is not nil, and the result is.
func Apply(old *wire.JobState, n News) *wire.JobState {
	fails := len(n.Failed)+len(n.Away) > 0
	if old == nil && !fails && !n.Overdue {
		return nil
	}
	failures := map[uint64]problem{}
	for _, p := range old.GetProblems() {
		for _, machine := range p.Machines {
			if one := (problem{p.Kind, machine, p.Order, p.Cause}); p.Kind != Overdue && !n.ends(one) {
				failures[machine] = n.updated(one)
			}
		}
	}
	n.addTo(failures)
	next := &wire.JobState{Problems: group(failures), ByNonAdmin: old.GetByNonAdmin()}
	if fails {
		next.ByNonAdmin = n.ByNonAdmin && (old == nil || old.ByNonAdmin)
	}
	if n.Overdue || IsOverdue(old) && !n.InTime {
		next.Problems = append(next.Problems, &wire.JobProblem{Kind: Overdue, Machines: []uint64{WholeJob}})
		next.ByNonAdmin = false
	}
	if n.Succeeded && len(next.Problems) == 0 {
		return nil
	}
	return next
}

// ends reports whether the news ends a failure.
func (n News) ends(p problem) bool {
	switch {
	case p.machine != WholeJob && n.Selects != nil && !n.Selects(p.machine):
		return true
	case n.Order < p.order:
		return false
	}
	return n.Worked[p.machine] || p.kind == Away && n.Succeeded && n.SkipsDown
}

// causeOf returns the cause for the problems of a kind.
func (n News) causeOf(kind string) *wire.JobCause {
	if kind == Away && n.Absence != nil {
		return n.Absence
	}
	return n.Cause
}

// updated returns a failure with the end of its run, if that was reported while it was open.
func (n News) updated(p problem) problem {
	if n.Cause.GetEndedNanos() != 0 && bytes.Equal(p.cause.Task, n.Cause.Task) {
		p.cause = n.causeOf(p.kind)
	}
	return p
}

// addTo adds the failures in the news to those of a job. An absence is no new problem where the command is
// known to fail, but the success of an older run then no longer ends that failure.
func (n News) addTo(failures map[uint64]problem) {
	for _, machine := range n.Failed {
		failures[machine] = problem{Failed, machine, max(n.Order, failures[machine].order), n.Cause}
	}
	for _, machine := range n.Away {
		covered := []uint64{machine}
		if machine == WholeJob {
			covered = slices.Collect(maps.Keys(failures)) // in any order
		}
		isNew := true
		for _, other := range covered {
			if p := failures[other]; p.kind == Failed {
				p.order = max(p.order, n.Order)
				failures[other] = p
				isNew = false
			}
		}
		if isNew {
			failures[machine] = problem{Away, machine, max(n.Order, failures[machine].order), n.causeOf(Away)}
		}
	}
}

// group returns failures as a state stores them.
func group(failures map[uint64]problem) []*wire.JobProblem {
	compareRuns := func(a, b problem) int {
		return cmp.Or(slices.Index(kinds, a.kind)-slices.Index(kinds, b.kind), cmp.Compare(b.order, a.order), bytes.Compare(b.cause.Task, a.cause.Task))
	}
	sorted := slices.SortedFunc(maps.Values(failures), func(a, b problem) int { return cmp.Or(compareRuns(a, b), cmp.Compare(a.machine, b.machine)) })
	var problems []*wire.JobProblem
	for i, p := range sorted {
		if i == 0 || compareRuns(sorted[i-1], p) != 0 {
			problems = append(problems, &wire.JobProblem{Kind: p.kind, Order: p.order, Cause: p.cause})
		}
		last := problems[len(problems)-1]
		last.Machines = append(last.Machines, p.machine)
	}
	return problems
}

func has(sorted []uint64, machine uint64) bool {
	_, found := slices.BinarySearch(sorted, machine)
	return found
}

// IsFailing reports whether a state has a problem of the kind Failed or Away.
func IsFailing(s *wire.JobState) bool {
	return len(s.GetProblems()) > 0 && s.Problems[0].Kind != Overdue
}

// IsOverdue reports whether a state has a problem of the kind Overdue.
func IsOverdue(s *wire.JobState) bool {
	return len(s.GetProblems()) > 0 && s.Problems[len(s.Problems)-1].Kind == Overdue
}

// Machines returns the sorted machines that have a problem of one of some kinds.
func Machines(s *wire.JobState, kinds ...string) []uint64 {
	var machines []uint64
	for _, p := range s.GetProblems() {
		if slices.Contains(kinds, p.Kind) {
			machines = append(machines, p.Machines...)
		}
	}
	slices.Sort(machines)
	return machines
}

// FirstOn returns the problem that says most about some sorted machines, or nil if they have none.
func FirstOn(s *wire.JobState, machines []uint64) *wire.JobProblem {
	for _, p := range s.GetProblems() {
		if slices.ContainsFunc(p.Machines, func(machine uint64) bool { return has(machines, machine) }) {
			return p
		}
	}
	return nil
}

// Check returns an error if a state, which may be nil, is none that Apply could have returned.
func Check(s *wire.JobState) error {
	rank := 0
	for _, p := range s.GetProblems() {
		switch next := slices.Index(kinds, p.Kind); {
		case next < rank:
			return fmt.Errorf("a problem of the kind %q is unknown, or out of order", p.Kind)
		case len(p.Machines) == 0 || !slices.IsSorted(p.Machines):
			return fmt.Errorf("a problem has the machines %v", p.Machines)
		case (p.Cause == nil) != (p.Kind == Overdue):
			return fmt.Errorf("a problem of the kind %q has the cause %v", p.Kind, p.Cause)
		case !slices.Contains([]int{0, len(core.TaskID{})}, len(p.Cause.GetTask())):
			return fmt.Errorf("a problem is caused by the task %x", p.Cause.Task)
		default:
			rank = next
		}
	}
	if machines := Machines(s, Failed, Away); len(slices.Compact(slices.Clone(machines))) < len(machines) {
		return fmt.Errorf("a machine has two problems: %v", machines)
	}
	return nil
}
