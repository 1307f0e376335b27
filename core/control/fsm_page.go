package control

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"time"

	"hb/core"
	"hb/core/consensus/fsm"
	"hb/core/node/replicas"
)

// batches answers with what a replica must apply next.
func (s fsmServer) batches(w http.ResponseWriter, r *http.Request) {
	page, err := s.nextPage(r)
	if err != nil {
		refuse(w, audited(r, err))
		return
	}
	w.Header()["Content-Type"] = []string{"application/json"}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerLimit)) // without one it is only not hurried
	if err := writePage(yieldingWriter{r.Context(), w}, page); err != nil {
		panic(http.ErrAbortHandler)
	}
}

// nextPage waits for a page. It refuses one that the replica does not read, which also stops
// programs that were built before there were versions.
func (s fsmServer) nextPage(r *http.Request) (fsm.Page, error) {
	name := r.PathValue("name")
	history, _, err1 := count(r, "history")
	after, _, err2 := count(r, "after")
	reads, _, err3 := count(r, "reads")
	if err := cmp.Or(err1, err2, err3, checkNames(name)); err != nil {
		return fsm.Page{}, err
	}
	page, err := one[fsm.Page](r.Context(), s.node, replicas.Next{Name: name, History: history, Position: after})
	if version := page.Version(); uint64(version) > reads {
		err = core.Faultf(core.CodeBadInput, "%s has data of version %d, but this program reads only up to %d", name, version, reads).WithHint("upgrade the program")
	}
	return page, err
}

// writePage writes a page as an api.Batches, without a copy of its data.
func writePage(w io.Writer, page fsm.Page) error {
	size := 256 + int(page.Checkpoint.GetSize())
	for _, b := range page.Batches {
		size += 128 + len(b.Data)
	}
	out := bufio.NewWriterSize(w, min(size*4/3, 64<<10)) // it keeps its first error for Flush
	_, _ = fmt.Fprintf(out, `{"schema":"hb.batches/1","history":"%d","reset":%t,"position":"%d","checkpoint":`, page.History, page.Reset, page.Checkpoint.GetPosition())
	writeData(out, page.Checkpoint.GetVersion(), page.Data...)
	_, _ = fmt.Fprint(out, `,"batches":[`)
	for i, b := range page.Batches {
		if i > 0 {
			_, _ = fmt.Fprint(out, ",")
		}
		_, _ = fmt.Fprintf(out, `{"position":"%d","writer":"%d","number":"%d","data":`, b.Position, b.Writer, b.Number)
		writeData(out, b.Version, b.Data)
		_, _ = fmt.Fprint(out, "}")
	}
	_, _ = fmt.Fprint(out, "]}\n")
	return out.Flush()
}

// writeData writes pieces as one JSON value, and then the field with their version.
func writeData(out *bufio.Writer, version uint32, pieces ...[]byte) {
	if len(pieces) == 0 || len(pieces[0]) == 0 {
		_, _ = fmt.Fprint(out, "null")
	} else {
		_, _ = fmt.Fprint(out, `"`)
		encoder := base64.NewEncoder(base64.StdEncoding, out)
		for _, b := range pieces {
			_, _ = encoder.Write(b)
		}
		_ = encoder.Close()
		_, _ = fmt.Fprint(out, `"`)
	}
	if version > 0 {
		_, _ = fmt.Fprintf(out, `,"version":%d`, version)
	}
}
