package web

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"hb/core/api"
)

const (
	// outputInterval is how often the page gets what a task has printed, maxOutput how
	// much of it at most: nobody reads more. Where that is too little the page gets it at
	// longer intervals, so that the browser has time for other things.
	outputInterval     = 200 * time.Millisecond
	slowOutputInterval = 2 * time.Second
	maxOutput          = 256 << 10
)

// OutputLine is one line of the stream of a task's output. The last has Ended set.
type OutputLine struct {
	Pieces  []api.Output `json:"pieces"`
	Skipped int          `json:"skipped"` // bytes right before them that were too many
	Ended   bool         `json:"ended"`
	Fault   string       `json:"fault"`
}

// output streams what the task ?id= prints, until it ends.
func (p *source) output(w http.ResponseWriter, r *http.Request) {
	ctx, _, err := p.readOrStale(r.Context(), func(ctx context.Context) error {
		_, err := p.client.TaskWithElements(ctx, r.FormValue("id"), 0, "")
		return err
	})
	if err != nil {
		Refuse(w, err)
		return
	}
	var kept outputBuffer
	done := make(chan error, 1)
	go func() {
		_, err := p.client.Output(ctx, r.FormValue("id"), true, kept.add)
		done <- err
	}()
	w.Header().Set("Content-Type", "application/jsonl")
	out, flush := json.NewEncoder(w), http.NewResponseController(w)
	tick := time.NewTicker(outputInterval)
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
			if out.Encode(line) != nil || flush.Flush() != nil {
				return // the browser has gone
			}
		}
		if line.Skipped > 0 {
			tick.Reset(slowOutputInterval)
		} else {
			tick.Reset(outputInterval)
		}
		if ended {
			return
		}
	}
}

// outputBuffer holds the last maxOutput bytes that a task has printed.
type outputBuffer struct {
	mutex   sync.Mutex
	pieces  []api.Output
	bytes   int
	skipped int
}

// add appends a piece, and drops the oldest bytes above maxOutput.
func (r *outputBuffer) add(piece *api.Output) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.pieces, r.bytes = append(r.pieces, *piece), r.bytes+len(piece.Data)
	for excess := r.bytes - maxOutput; excess > 0; excess = r.bytes - maxOutput {
		first := &r.pieces[0]
		dropped := min(excess, len(first.Data))
		if first.Data = first.Data[dropped:]; len(first.Data) == 0 {
			r.pieces = r.pieces[1:]
		}
		r.bytes, r.skipped = r.bytes-dropped, r.skipped+dropped
	}
	return nil
}

// take returns the contents and empties the buffer.
func (r *outputBuffer) take() OutputLine {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	line := OutputLine{Pieces: r.pieces, Skipped: r.skipped}
	r.pieces, r.bytes, r.skipped = nil, 0, 0
	return line
}
