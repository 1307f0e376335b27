package ledger

import (
	"hb/core"
	"hb/core/wire"
)

// InUse reports whether the directory has this instance of a worker as up, or the worker still has
// open grants. Until that ends, no other process may take the instance: it would get those grants too.
func (w Workers) InUse(id core.NodeID, instance uint32) bool {
	m, known := w.Of.members[id]
	return known && m.Row.Instance == instance && (m.State == Up || len(w.Of.OpenOn(id)) > 0)
}

// HeldByOther reports whether an instance of a worker is in use by a process with another mark.
// Rows have marks only from core.FeaturesWorkerClones on.
func (w Workers) HeldByOther(row *wire.Row) bool {
	id := core.NodeID(row.Id)
	held := w.Of.members[id].GetRow().GetMark()
	return held != 0 && held != row.Mark && w.InUse(id, row.Instance)
}
