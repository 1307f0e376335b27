package api

import (
	"slices"
)

// RoleWorker is the role of a machine that only runs tasks.
const RoleWorker = "worker"

// WorkerRights is what a join token allows the workers that join with it.
type WorkerRights struct {
	Pool    string   `json:"pool"`
	AnyTask bool     `json:"any_task"` // they also get tasks that name no pool
	Secrets []string `json:"secrets"`  // the keys of the secrets that their tasks may get
	Values  []string `json:"values"`   // prefixes of the keys that they may read
}

// All returns the members, followed by the workers.
func (m *Members) All() []Member { return slices.Concat(m.Members, m.Workers) }
