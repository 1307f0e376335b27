package control

import (
	"net/http"

	"hb/core/node"
	"hb/core/wire"
)

// snapshot answers with a backup: the files of tasks, a snapshot (core/wire, snapshot.go), and the history.
func (s server) snapshot(w http.ResponseWriter, r *http.Request) {
	stale, err := yesNo(r, "stale")
	if err != nil {
		refuse(w, err)
		return
	}
	v, err := one[node.SnapshotView](r.Context(), s, node.GetSnapshot{Stale: stale})
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header()["Content-Type"] = []string{"application/octet-stream"}
	w.WriteHeader(http.StatusOK)
	if files, is := s.backend.(Replicas); is {
		err = files.WriteFiles(r.Context(), w, v.Ledger)
	}
	if err == nil {
		err = wire.WriteSnapshot(w, v.Meta, v.Ledger)
	}
	if err == nil && v.History != nil {
		err = v.History.Export(w, 0, v.Meta.GetIndex())
	}
	if err != nil {
		panic(http.ErrAbortHandler) // so that a part is not taken for the whole
	}
}
