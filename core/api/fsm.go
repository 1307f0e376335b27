package api

// StateMachines is the shape hb.state-machines/1.
type StateMachines struct {
	Schema        string         `json:"schema"`
	StateMachines []StateMachine `json:"state_machines"`
}

// StateMachine describes what the cluster keeps of a replicated state machine. Before its first
// batch, all numbers are 0.
type StateMachine struct {
	Name string  `json:"name"`
	By   *string `json:"by"` // who stored its first batch, as USER@MEMBER
	// History changes when the cluster is restored or recovered, or the state machine is deleted.
	// Positions compare only within one history.
	History         uint64 `json:"history,string"`
	Position        uint64 `json:"position,string"`   // of the last batch
	Checkpoint      uint64 `json:"checkpoint,string"` // the position of the last batch that the checkpoint includes
	CommandBytes    int    `json:"command_bytes"`     // of the batches after that
	CheckpointBytes int    `json:"checkpoint_bytes"`
	// CheckpointDue, in the answer to a batch, asks its writer to store a checkpoint.
	CheckpointDue bool   `json:"checkpoint_due,omitempty"`
	Version       uint32 `json:"version,omitempty"` // the highest of its commands and its checkpoint
	// CheckpointFailed says that a replica has failed to make a checkpoint since the last one.
	CheckpointFailed bool `json:"checkpoint_failed,omitempty"`
	// ReplicaStopped says that a replica has stopped with an error within a day, and has not come back.
	ReplicaStopped bool `json:"replica_stopped,omitempty"`
	// Warning describes these failures, and the limits of which three quarters are used.
	Warning string `json:"warning,omitempty"`
}

// ReplicaFailure reports a failure to the operator.
type ReplicaFailure struct {
	Text    string `json:"text"`              // one line of at most 1 KiB; empty: this user's replica on this member runs again
	Stopped bool   `json:"stopped,omitempty"` // the replica has stopped; otherwise a checkpoint has failed
}

// NewBatch is one or more commands for a state machine. It is stored at most once, however
// often it is sent. Once a batch is stored, which may be empty, no earlier one of its writer will be.
type NewBatch struct {
	Writer uint64 `json:"writer,string"` // a random number, other than 0, that the sender has chosen for itself
	// Number rises with each batch of that writer, from 1. A batch whose number is not above
	// that of the writer's last one counts as stored.
	Number uint64 `json:"number,string"`
	// Seen is a position that the writer saw before it first sent this batch. If the cluster has
	// forgotten who wrote after that, it refuses the batch with the cause conflict.
	Seen    uint64 `json:"seen,string"`
	Data    []byte `json:"data"`
	Version uint32 `json:"version,omitempty"` // that a replica must read to apply it
}

// CheckpointPart is a part of a state machine's state after the batch at a position. Parts are
// sent in order. One that is out of date is refused with the cause conflict.
type CheckpointPart struct {
	Writer   uint64 `json:"writer,string"` // as in a batch
	History  uint64 `json:"history,string"`
	Position uint64 `json:"position,string"`
	Size     uint64 `json:"size"`   // of the whole checkpoint
	Offset   uint64 `json:"offset"` // of this part
	Data     []byte `json:"data"`
	Version  uint32 `json:"version,omitempty"` // at least that of the checkpoint and the batches that it replaces
	// Rewrite says that the state was edited, and that all replicas must restore it. Position must
	// still be the last one when the last part arrives.
	Rewrite bool `json:"rewrite,omitempty"`
}

// Batches is the shape hb.batches/1: what a replica must apply next.
type Batches struct {
	Schema  string `json:"schema"`
	History uint64 `json:"history,string"`
	// Reset says that the replica must first replace its state with the checkpoint, or with its
	// initial state if position is 0.
	Reset      bool    `json:"reset"`
	Position   uint64  `json:"position,string"` // of the checkpoint
	Checkpoint []byte  `json:"checkpoint"`
	Batches    []Batch `json:"batches"`
	Version    uint32  `json:"version,omitempty"` // of the checkpoint
}

// Batch is a stored batch of commands.
type Batch struct {
	Position uint64 `json:"position,string"`
	Writer   uint64 `json:"writer,string"`
	Number   uint64 `json:"number,string"`
	Data     []byte `json:"data"`
	Version  uint32 `json:"version,omitempty"` // that a replica must read to apply it
}
