package control

import (
	"net/http"
	"strconv"

	"hb/core/node"
	"hb/core/wire"
)

// snapshot answers with a snapshot as a file (core/wire, snapshot.go), followed by the history.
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
	header := w.Header()
	header["Content-Type"] = []string{"application/octet-stream"}
	if v.History == nil {
		header["Content-Length"] = []string{strconv.FormatInt(wire.SnapshotSize(v.Meta, v.Ledger), 10)}
	}
	w.WriteHeader(http.StatusOK)
	err = wire.WriteSnapshot(w, v.Meta, v.Ledger)
	if err == nil && v.History != nil {
		err = v.History.Export(w, 0, v.Meta.GetIndex())
	}
	if err != nil {
		panic(http.ErrAbortHandler) // so that a part is not taken for the whole
	}
}
