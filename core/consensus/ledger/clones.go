package ledger

import (
	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// WorkerInUse reports whether the directory has this instance of a worker as up, or the worker still has
// open grants. Until that ends, no other process may take the instance: it would get those grants too.
func (s *State) WorkerInUse(id core.NodeID, instance uint32) bool {
	m, known := s.directory.Member(id)
	return known && m.Row.Instance == instance && (m.State == directory.Up || len(s.OpenOn(id)) > 0)
}

// HeldByOther reports whether an instance of a worker is in use by a process with another mark.
// Rows have marks only from core.FeaturesWorkerClones on.
func (s *State) HeldByOther(row *wire.Row) bool {
	id := core.NodeID(row.Id)
	held := s.directory.Find(id).GetRow().GetMark()
	return held != 0 && held != row.Mark && s.WorkerInUse(id, row.Instance)
}
