package api

import "time"

// Pool is the work and the capacity of a pool of workers, for an autoscaler.
type Pool struct {
	Name string `json:"name"`
	// Waiting counts the tasks and elements that wait for a worker of the pool, but not those that
	// wait for other tasks or for their time.
	Waiting int `json:"waiting"`
	// OldestWaiting is how long the oldest of them has waited; 0 if none waits.
	OldestWaiting float64 `json:"oldest_waiting_seconds"`
	// Running counts the tasks and elements that the pool's workers run, or have got to run next.
	Running int `json:"running"`
	// Workers counts the workers that are up.
	Workers int `json:"workers"`
	// Slots is the sum of their slots, used or not, without those of drained workers; null: the
	// leader has not reported them.
	Slots *int `json:"slots"`
	// TokenExpires is when the pool's last valid join token expires; null: it has none.
	TokenExpires *time.Time `json:"token_expires"`
}

// ExpiringToken is a join token of a fleet that expires soon, and has no successor in use.
type ExpiringToken struct {
	ID      string    `json:"id"`
	Pool    string    `json:"pool,omitempty"` // absent if it admits members
	Expires time.Time `json:"expires"`
}
