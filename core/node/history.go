package node

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// Archive gives records to the history. They must be on disk before a later SaveSnapshot of
// this node's own is.
type Archive ledger.Moved

// Recall asks for a Recalled event, which Read makes.
type Recall struct {
	Ticket uint64
	Tasks  []core.TaskID
	Now    int64 // the cluster's Unix time, in nanoseconds
}

// Read looks the tasks up. It may be called from any goroutine.
func (f Recall) Read(h tasks.History) Recalled {
	ev := Recalled{Ticket: f.Ticket, Tasks: make([]*wire.Task, len(f.Tasks)), Fetching: h.Fetching()}
	for i, id := range f.Tasks {
		if ev.Tasks[i], ev.Err = h.Task(id); ev.Err != nil {
			return ev
		}
	}
	ev.Fetching, ev.Lacks = ev.Fetching || h.Fetching(), h.Lacks() // a lookup may have found damage
	ev.Never = !ev.Fetching && h.Never(f.Tasks[0], f.Now)
	return ev
}

// Recalled answers a Recall.
type Recalled tasks.Recalled

func (Archive) effect() {}
func (Recall) effect()  {}
func (Recalled) event() {}

// manyMoved is from how many records on a move shrinks the ledger, instead of making room for
// those that have just ended.
const manyMoved = 1000
