package api

import "time"

// Load is the shape hb.load/1: the load in each minute of the last hour, oldest first, as
// far as this node has heard of it. A node that has just started knows less.
type Load struct {
	Schema  string       `json:"schema"`
	Times   []time.Time  `json:"times"`  // when each minute ended
	Queued  []int        `json:"queued"` // tasks that waited for a member
	Members []MemberLoad `json:"members"`
}

// MemberLoad has one figure for each minute; null: this node heard nothing of the member.
type MemberLoad struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Stress  []*int `json:"stress"`  // the highest in that minute, 0 to 1000
	Running []*int `json:"running"` // tasks
}
