package commands

import (
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"hb/commands/web"
	"hb/core/api"
)

const (
	// outputEvery is how often the page gets what a task has printed, outputAtOnce how
	// much of it at most: nobody reads more. Where that is too little the page gets it at
	// longer intervals, so that the browser has time for other things.
	outputEvery  = 200 * time.Millisecond
	outputCalmer = 2 * time.Second
	outputAtOnce = 256 << 10
)

// webOutput is a line of what the page gets of a task's output. The last one is the end.
type webOutput struct {
	Pieces  []api.Output `json:"pieces"`
	Skipped int          `json:"skipped"` // bytes right before them that were too many
	Ended   bool         `json:"ended"`
	Fault   string       `json:"fault"`
}

// output streams what the task ?id= prints, until it ends.
func (p *pageSource) output(w http.ResponseWriter, r *http.Request) {
	if _, err := p.client.Task(r.Context(), r.FormValue("id")); err != nil {
		web.Refuse(w, err)
		return
	}
	var kept recent
	done := make(chan error, 1)
	go func() {
		_, err := p.client.Output(r.Context(), r.FormValue("id"), true, kept.add)
		done <- err
	}()
	w.Header().Set("Content-Type", "application/jsonl")
	out, flush := json.NewEncoder(w), http.NewResponseController(w)
	tick := time.NewTicker(outputEvery)
	defer tick.Stop()
	for {
		var err error
		ended := false
		select {
		case err = <-done:
			ended = true
		case <-tick.C:
		}
		line := kept.take()
		if line.Ended = ended; err != nil {
			line.Fault = err.Error()
		}
		if len(line.Pieces) > 0 || ended {
			out.Encode(line) // whoever went away ends the context
			flush.Flush()
		}
		if line.Skipped > 0 {
			tick.Reset(outputCalmer)
		} else {
			tick.Reset(outputEvery)
		}
		if ended {
			return
		}
	}
}

// recent is the end of what was printed since it was last taken.
type recent struct {
	mutex   sync.Mutex
	pieces  []api.Output
	bytes   int
	skipped int
}

// add takes a piece, and drops the oldest bytes that are too many.
func (r *recent) add(piece *api.Output) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.pieces, r.bytes = append(r.pieces, *piece), r.bytes+len(piece.Data)
	for excess := r.bytes - outputAtOnce; excess > 0; excess = r.bytes - outputAtOnce {
		first := &r.pieces[0]
		dropped := min(excess, len(first.Data))
		if first.Data = first.Data[dropped:]; len(first.Data) == 0 {
			r.pieces = r.pieces[1:]
		}
		r.bytes, r.skipped = r.bytes-dropped, r.skipped+dropped
	}
	return nil
}

// take gives what there is, and begins anew.
func (r *recent) take() webOutput {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	line := webOutput{Pieces: r.pieces, Skipped: r.skipped}
	r.pieces, r.bytes, r.skipped = nil, 0, 0
	return line
}
