package api

import (
	"slices"
	"strings"
	"time"
)

// Problems is the shape hb.problems/1: what one node knows to be wrong, the most severe first.
type Problems struct {
	Schema   string    `json:"schema"`
	Problems []Problem `json:"problems"`
	// Consequences are the further problems that one of Problems explains.
	Consequences []Problem `json:"consequences"`
	// Status is the state that was judged.
	Status *Status `json:"status"`
}

// All returns the problems and their consequences.
func (l *Problems) All() []Problem { return slices.Concat(l.Problems, l.Consequences) }

// Problem is one thing that is wrong. Its texts are for people, and may change.
type Problem struct {
	Code     string   `json:"code"`     // never changes; see hb-problems(7)
	Severity Severity `json:"severity"` // critical, warning, note
	Subject  string   `json:"subject"`  // the name of a member, schedule or lock, or a task's ID; may be empty
	// Since is when it began, or else when this node first saw it; null: unknown.
	Since *time.Time `json:"since"`
	What  string     `json:"what"`
	Cause string     `json:"cause"` // empty if What says it all
	// Remedy is what to do, the likeliest first. What follows the first ": " is a command.
	Remedy []string `json:"remedy"`
	// Machine names the other machine that has found this problem on itself. It is absent if this
	// node has found the problem.
	Machine string `json:"machine,omitempty"`
	// Value is the figure of hb check that decides on the problem, as that other member has
	// measured it; absent if there is none.
	Value *float64 `json:"value,omitempty"`
}

// Text returns what is wrong and why, in one line.
func (p Problem) Text() string { return strings.TrimSuffix(p.What+"; "+p.Cause, "; ") }

// Severity says how much a problem matters.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // the cluster or a service has stopped, or is about to
	Warning  Severity = "warning"
	Note     Severity = "note" // it harms nothing yet
)

// Down says why and since when the log has a member as down.
type Down struct {
	Reason string     `json:"reason"` // crash, unsteady, shutdown, restart, overdue, unreachable
	Since  *time.Time `json:"since"`
}

// TaskProblems is the shape hb.task-problems/1: what the leader has noticed about failing tasks.
type TaskProblems struct {
	Schema   string        `json:"schema"`
	Problems []TaskProblem `json:"problems"`
	// Stalled has one element, as ID.N, of the oldest lists and arrays that have waited for a minute.
	Stalled []string `json:"stalled,omitempty"`
}

// TaskProblem is a member that fails a job's tasks in a row, or a task that is lost again
// and again.
type TaskProblem struct {
	Kind string `json:"kind"` // member-fails or task-lost
	Task string `json:"task"` // the last one that failed, as ID or ID.N
	Node string `json:"node"` // where that was
	What string `json:"what"` // a sentence for people
	// Name is that of the tasks which a member fails.
	Name string `json:"name,omitempty"`
	// Unproven is set if the tasks may be at fault, and not the member.
	Unproven bool `json:"unproven,omitempty"`
}
