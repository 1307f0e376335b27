package api

// DrainBody is the body of POST /v1/drain and /v1/resume.
type DrainBody struct {
	// Node is a member's name or ID; if it is empty: the node that answers.
	Node string `json:"node"`
	// Wait delays the answer until no task runs there.
	Wait bool `json:"wait"`
	// KillAfter is after how many seconds tasks that still run there are ended; null: never.
	KillAfter *float64 `json:"kill_after_seconds"`
	// Cluster is for /v1/resume only, without a node: it ends the pause of a cluster that was
	// paused when it was restored or recovered.
	Cluster bool `json:"cluster,omitempty"`
	// Force lets a drain that waits succeed although the machine has the only copy of some results.
	Force bool `json:"force,omitempty"`
}

// VotersBody is the body of POST /v1/voters.
type VotersBody struct {
	Target int `json:"target"`
}

// VoteBody is the body of POST /v1/voters/vote.
type VoteBody struct {
	Node  string `json:"node"`
	Wish  string `json:"wish"` // auto, promoted, demoted
	Force bool   `json:"force"`
}

// ForgetBody is the body of POST /v1/forget.
type ForgetBody struct {
	Node  string `json:"node"`
	Force bool   `json:"force"`
}

// RetryBody is the body of POST /v1/tasks/{id}/retry and /v1/schedules/{name}/run.
type RetryBody struct {
	Task   string `json:"task"`
	Failed bool   `json:"failed"` // only those of its elements that have
	// Elements are run again too, whatever their result; the others are not.
	Elements []uint32 `json:"elements,omitempty"`
	// Repetition says that Elements have succeeded, but that their results are lost. The new task avoids
	// their machines, and its success fires no event. It needs hb 0.12 on all members.
	Repetition bool `json:"repetition,omitempty"`
	// Change replaces options of the task. Only its owner and administrators may give it.
	Change *RetryChange `json:"change,omitempty"`
}

// RetryChange has new values for fields of a Spec. Those that are missing stay as they were.
type RetryChange struct {
	TimeLimit   *float64 `json:"time_limit_seconds,omitempty"`
	Need        []string `json:"need,omitempty"` // replaces only the amounts that it names; NAME=0 removes one
	Priority    string   `json:"priority,omitempty"`
	Parallel    *uint32  `json:"parallel,omitempty"`
	MaxFailures int32    `json:"max_failures,omitempty"`
}

// TransferBody is the body of POST /v1/leader/transfer.
type TransferBody struct {
	To string `json:"to"`
}

// Empty is the answer {}.
type Empty struct{}

// Tags is the shape hb.tags/1: the tags of the node that answers.
type Tags struct {
	Schema string            `json:"schema"`
	Tags   map[string]string `json:"tags"`
}

// TagsBody is the body of POST /v1/tags.
type TagsBody struct {
	Set  map[string]string `json:"set"`
	Drop []string          `json:"drop"`
}

// Reloaded is the shape hb.reloaded/1: what came of reading a node's configuration again.
type Reloaded struct {
	Schema string `json:"schema"`
	// Errors has a line for each error. If there is any, the node keeps its old configuration.
	Errors []string `json:"errors"`
	// Warnings has a line for each fault with which the node can run.
	Warnings []string `json:"warnings"`
	// Applied are the keys that have changed, and are now in effect.
	Applied []string `json:"applied"`
	// NeedRestart are the keys that have changed since the node started, and need a restart.
	NeedRestart []string `json:"need_restart"`
}

// Caller is the shape hb.caller/1: who the node takes the client for.
type Caller struct {
	Schema string `json:"schema"`
	User   string `json:"user"`
	Right  string `json:"right"` // read, submit or admin
	// Submitter is the user who has submitted the task that the caller is part of, if there is such a task.
	Submitter string `json:"submitter,omitempty"`
	// OwnersOnly is true if this node has owners_only = true.
	OwnersOnly bool `json:"owners_only,omitempty"`
}

// Users returns the users whose tasks count as the caller's own. These are c.User and, if it is set,
// c.Submitter. For root they are root and hb, because root's tasks submit further tasks as the user hb.
func (c *Caller) Users() []string {
	if c.User == "root" {
		return []string{"root", "hb"}
	}
	if c.Submitter == "" || c.Submitter == c.User {
		return []string{c.User}
	}
	return []string{c.User, c.Submitter}
}
