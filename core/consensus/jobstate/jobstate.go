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
	"fmt"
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

	// These are set once the run has ended.
	Worked    map[uint64]bool           // the machines on which it has succeeded
	Selects   func(machine uint64) bool // whether the job must still succeed on a machine
	Succeeded bool                      // it has succeeded as a whole
	SkipsDown bool                      // it has --skip-down

	Overdue bool // the time for a success is over
	InTime  bool // it is not over any more
}

// Apply returns the state of a job after some news. The job has recovered if old is not nil, and the result is.
func Apply(old *wire.JobState, n News) *wire.JobState {
	fails := len(n.Failed)+len(n.Away) > 0
	if old == nil && !fails && !n.Overdue {
		return nil
	}
	isNewest := n.Order >= old.GetFailedOrder()
	next := &wire.JobState{FailedOrder: old.GetFailedOrder(), ByNonAdmin: old.GetByNonAdmin()}
	next.Problems = without(old.GetProblems(), func(kind string, machine uint64) bool { return n.ends(kind, machine, isNewest) })
	if fails {
		next.Problems = add(next.Problems, n)
		next.FailedOrder = max(next.FailedOrder, n.Order)
		next.ByNonAdmin = n.ByNonAdmin && (old == nil || old.ByNonAdmin)
	}
	if n.Overdue && !IsOverdue(next) {
		next.Problems = append(next.Problems, &wire.JobProblem{Kind: Overdue, Machines: []uint64{WholeJob}})
		next.ByNonAdmin = false
	}
	if n.Succeeded && len(next.Problems) == 0 {
		return nil
	}
	for i, p := range next.Problems { // a run that was reported early may have ended now
		if n.Cause != nil && bytes.Equal(p.Cause.GetTask(), n.Cause.Task) && p.Kind != Overdue && n.Cause.EndedNanos != 0 {
			next.Problems[i] = &wire.JobProblem{Kind: p.Kind, Machines: p.Machines, Cause: n.Cause}
		}
	}
	return next
}

// ends reports whether the news ends a problem. IsNewest is false if a newer run has failed.
func (n News) ends(kind string, machine uint64, isNewest bool) bool {
	switch {
	case kind == Overdue:
		return n.InTime
	case machine != WholeJob && n.Selects != nil && !n.Selects(machine):
		return true
	case !isNewest:
		return false
	}
	return n.Worked[machine] || kind == Away && n.Succeeded && n.SkipsDown
}

// add returns the problems with the failures in some news. An absence adds nothing where the command is known to fail.
func add(problems []*wire.JobProblem, n News) []*wire.JobProblem {
	problems = put(problems, Failed, n.Failed, n.Cause)
	failed := Machines(&wire.JobState{Problems: problems}, Failed)
	away := slices.DeleteFunc(slices.Clone(n.Away), func(machine uint64) bool {
		return has(failed, machine) || machine == WholeJob && len(failed) > 0
	})
	return put(problems, Away, away, n.Cause)
}

// put returns the problems with a new one in the place of the failures on its machines.
func put(problems []*wire.JobProblem, kind string, machines []uint64, cause *wire.JobCause) []*wire.JobProblem {
	if len(machines) == 0 {
		return problems
	}
	problems = without(problems, func(kind string, machine uint64) bool { return kind != Overdue && has(machines, machine) })
	problems = slices.Insert(problems, 0, &wire.JobProblem{Kind: kind, Machines: machines, Cause: cause})
	slices.SortStableFunc(problems, func(a, b *wire.JobProblem) int { return slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind) })
	return problems
}

// without returns a new list of the problems that do not match. It shares the unchanged ones.
func without(problems []*wire.JobProblem, matches func(kind string, machine uint64) bool) []*wire.JobProblem {
	var kept []*wire.JobProblem
	for _, p := range problems {
		left := slices.DeleteFunc(slices.Clone(p.Machines), func(machine uint64) bool { return matches(p.Kind, machine) })
		if len(left) == len(p.Machines) {
			kept = append(kept, p)
		} else if len(left) > 0 {
			kept = append(kept, &wire.JobProblem{Kind: p.Kind, Machines: left, Cause: p.Cause})
		}
	}
	return kept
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

// CauseOn returns the cause that says most about some sorted machines, or nil if they have no failure.
func CauseOn(s *wire.JobState, machines []uint64) *wire.JobCause {
	for _, p := range s.GetProblems() {
		if slices.ContainsFunc(p.Machines, func(machine uint64) bool { return has(machines, machine) }) {
			return p.Cause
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
