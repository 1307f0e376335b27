package api

import (
	"slices"
	"time"
)

// RoleWorker is the role of a machine that only runs tasks.
const RoleWorker = "worker"

// WorkerRights is what a join token allows the workers that join with it.
type WorkerRights struct {
	Pool    string   `json:"pool"`
	AnyTask bool     `json:"any_task"` // they also get tasks that name no pool
	Secrets []string `json:"secrets"`  // the keys of the secrets that their tasks may get
	Values  []string `json:"values"`   // prefixes of the keys that they may read
	// DownAfter is for how many seconds they may be silent before their tasks run elsewhere; 0: the
	// default.
	DownAfter float64 `json:"down_after_seconds,omitempty"`
}

// WorkerCopy is a machine that has used the identity of a worker, and was told to stop.
type WorkerCopy struct {
	Address string    `json:"address"` // the IP address from which it connected
	Seen    time.Time `json:"seen"`
}

// Uncopied counts the recent tasks whose results are only on the machine that ran them, because it
// could not hand them over to the members.
type Uncopied struct {
	Tasks    uint32    `json:"tasks"`
	Last     time.Time `json:"last"`      // when the last of them ended
	LastTask string    `json:"last_task"` // its ID, or ID.N
	Why      string    `json:"why"`
}

// All returns the members, followed by the workers.
func (m *Members) All() []Member { return slices.Concat(m.Members, m.Workers) }

// ElementResults counts the elements of a task that have ended on workers, or with Replicate, by
// where their results are.
type ElementResults struct {
	HandedOver uint32   `json:"handed_over"` // the members have got them
	Uncopied   uint32   `json:"uncopied"`    // they are only on the machines in OnlyOn
	OnlyOn     []string `json:"only_on"`
	Lost       uint32   `json:"lost"`           // no machine of the cluster has them
	Away       uint32   `json:"away,omitempty"` // no member that answers has them
}
