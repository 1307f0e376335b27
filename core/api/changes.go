package api

import "time"

// Changes is the shape hb.changes/1: how a run of a schedule or of a named task differs from the
// last successful run before it.
type Changes struct {
	Schema string `json:"schema"`
	// LastSuccess is null if the task belongs to no schedule and is no named task, or if no earlier success is recorded.
	LastSuccess *ScheduleRun `json:"last_success"`
	// Compared is false if there is no record to compare with, because it has expired.
	Compared    bool         `json:"compared"`
	Differences []Difference `json:"differences"`
}

// Difference is one recorded fact that differs between two runs. It need not be the cause of a failure.
type Difference struct {
	Kind string     `json:"kind"`           // machine, schedule, options, definition, reboot or upgrade
	Text string     `json:"text"`           // a sentence for people
	Node string     `json:"node,omitempty"` // the machine that it is about
	By   string     `json:"by,omitempty"`   // of an edit: who made it, as USER@MEMBER
	At   *time.Time `json:"at,omitempty"`   // and when
}
