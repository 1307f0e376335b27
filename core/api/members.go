package api

import "time"

// Members is the shape hb.members/1: the members as one node sees them.
type Members struct {
	Schema  string   `json:"schema"`
	Cluster Cluster  `json:"cluster"`
	Members []Member `json:"members"`
	// Workers are the machines that only run tasks; absent if there are none. They choose their own
	// names and tags. A worker lists only itself, and does so among the members.
	Workers []Member `json:"workers,omitempty"`
	// Contacts are the members to which this node must be able to connect, if it is a worker.
	Contacts []Member `json:"contacts,omitempty"`
	// Pending are the machines that were let in but whose node has not started; absent if
	// there are none. Their status is pending.
	Pending []Member `json:"pending,omitempty"`
	// Isolated says that the node hears no other member, and so suspects none.
	Isolated bool `json:"isolated"`
}

// Cluster names a cluster; all is null before the node is in one.
type Cluster struct {
	ID    *string `json:"id"`
	Name  *string `json:"name"`
	Epoch *string `json:"epoch"` // 0 at first; each hb recover begins another
}

// Member is one row of Members.
type Member struct {
	ID      string  `json:"id"`
	Name    string  `json:"name"`
	Address *string `json:"address"`
	Status  string  `json:"status"`         // alive, suspect, dead, left, unreachable, pending
	Agreed  *string `json:"agreed"`         // up, down, left
	Role    string  `json:"role"`           // leader, voter, learner, member, worker
	Pool    string  `json:"pool,omitempty"` // of a worker
	Self    bool    `json:"self"`
	Drained bool    `json:"drained"`
	// Flapping is how often the member was lost lately, while it gets only tasks that no other may run.
	Flapping int `json:"flapping,omitempty"`
	// StoppedRun is the ID of a rolling run that has stopped here, and left the member drained.
	StoppedRun string            `json:"stopped_run,omitempty"`
	Stress     *int              `json:"stress"` // 0 to 1000
	RTT        *float64          `json:"rtt_seconds"`
	Tasks      Slots             `json:"tasks"`
	Applied    *string           `json:"applied"`
	Version    *string           `json:"version"`
	Tags       map[string]string `json:"tags"`
	Has        []Thing           `json:"has"` // what tasks can reserve there
	Instance   uint32            `json:"instance"`
	Since      *time.Time        `json:"since"`
	Blame      *string           `json:"blame"` // who suspects it, and why
	// LastContact is when a UDP packet last came directly from it; null: never, or it is this node.
	LastContact *time.Time `json:"last_contact"`
	Down        *Down      `json:"down,omitempty"` // absent unless Agreed is down
	// DefinitionsRefused reports that it defines more tasks than the cluster accepts.
	DefinitionsRefused bool `json:"definitions_refused,omitempty"`
	// Ephemeral reports that it joined with --forget-after, so the cluster forgets it once it stays down.
	Ephemeral bool `json:"ephemeral,omitempty"`
	// Copy is the last other machine that has used the identity of this worker; absent if none has.
	Copy *WorkerCopy `json:"copy,omitempty"`
	// Uncopied is absent unless this machine has failed to hand over results.
	Uncopied *Uncopied `json:"uncopied,omitempty"`
	// FewCopies is absent unless results on this member have long had too few copies.
	FewCopies *ResultSet `json:"few_copies,omitempty"`
	// LostResults are the cluster's results that no machine has. Only the member that found them lists them.
	LostResults *ResultSet `json:"lost_results,omitempty"`
	// Rebooting reports that a rolling run reboots the machine, and still expects it back.
	Rebooting bool `json:"rebooting,omitempty"`
	// TooOld reports that the hb with which it was last seen is too old to work with this node.
	TooOld bool `json:"too_old,omitempty"`
}

// ScaledIn reports whether m is a worker with --forget-after whose node was shut down in order. That is
// how such a worker normally ends, and no problem.
func (m *Member) ScaledIn() bool {
	return m.Ephemeral && m.Pool != "" && m.Down != nil && m.Down.Reason == "shutdown"
}

// Slots is how many tasks run on a member, and how many may run at once.
type Slots struct {
	Running *int `json:"running"`
	Slots   *int `json:"slots"`
}
