package api

import (
	"fmt"
	"strings"
	"time"
)

// ResultSet describes results of tasks that lack copies.
type ResultSet struct {
	Count uint32     `json:"count"`
	Tasks []string   `json:"tasks,omitempty"` // some or all of their tasks, as ID or ID.N
	Since *time.Time `json:"since,omitempty"`
	Why   string     `json:"why,omitempty"`
	Away  bool       `json:"away,omitempty"` // a member that does not answer may have some of them
}

// Names returns up to n of the tasks for a message, like "a, b and 3 more".
func (s *ResultSet) Names(n int) string {
	named := s.Tasks[:min(n, len(s.Tasks))]
	text := strings.Join(named, ", ")
	if more := int64(s.Count) - int64(len(named)); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Departure is the answer to POST /v1/drain, /v1/leave and /v1/forget.
type Departure struct {
	// Results are those that no other machine has. It is absent if there are none. If the node could not
	// find that out, the count is 0, and why has the reason.
	Results *ResultSet `json:"results,omitempty"`
	// OtherFiles lists the tasks with files that stay on the leaving member, because their --fetch did not
	// name them. It is absent if there are none. If the search failed, Why has the reason.
	OtherFiles *ResultSet `json:"other_files,omitempty"`
}

// LeaveBody is the body of POST /v1/leave.
type LeaveBody struct {
	// Force lets the node leave although it has the only copy of some results.
	Force bool `json:"force,omitempty"`
}

// The values of Result.CopyState.
const (
	ResultsCopied   = "copied"   // a member other than the task's machine has them
	ResultsUncopied = "uncopied" // only the task's machine has them
	ResultsAway     = "away"     // no member that answers has them
	ResultsLost     = "lost"     // no machine has them
)
