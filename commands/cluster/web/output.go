package web

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"hb/core/api"
	"hb/core/client"
)

const (
	// outputInterval is how often the page gets what a task has printed, maxOutput how
	// much of it at most: nobody reads more. Where that is too little the page gets it at
	// longer intervals, so that the browser has time for other things.
	outputInterval     = 200 * time.Millisecond
	slowOutputInterval = 2 * time.Second
	maxOutput          = 256 << 10
	// heartbeatInterval is how often the page gets an empty line while a task prints nothing. By that
	// it tells a quiet task from a dead connection.
	heartbeatInterval = 3 * time.Second
)

// OutputLine is one line of the stream of a task's output. The last has Ended set. A stream that
// stops before that line was interrupted, and the page asks for it again.
type OutputLine struct {
	Pieces  []api.Output `json:"pieces"`
	Skipped int          `json:"skipped"` // bytes right before them that were too many
	Ended   bool         `json:"ended"`
	Fault   string       `json:"fault"`
	// Task is the record at the end, whose result has the last of the output.
	Task *api.Task `json:"task,omitempty"`
}

// output streams what the task ?id= prints, until it ends.
func (p *source) output(w http.ResponseWriter, r *http.Request) {
	id := r.FormValue("id")
	ctx, err := p.outputContext(r.Context(), id)
	if err != nil {
		Refuse(w, err)
		return
	}
	var kept outputBuffer
	var task *api.Task
	done := make(chan error, 1)
	go func() {
		var err error
		task, err = p.client.Output(ctx, id, true, kept.add)
		done <- err
	}()
	w.Header().Set("Content-Type", "application/jsonl")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the heartbeats back
	tick := time.NewTicker(outputInterval)
	defer tick.Stop()
	var sent time.Time
	for {
		select {
		case err := <-done:
			line := kept.take()
			line.Task = task
			line.Ended = !client.IsTemporary(err) && !errors.Is(err, client.ErrTimeout)
			if line.Ended && err != nil {
				line.Fault = err.Error()
			}
			_ = sendLine(w, line) // nothing follows
			return
		case <-tick.C:
		}
		line := kept.take()
		if len(line.Pieces) > 0 || time.Since(sent) >= heartbeatInterval {
			if sendLine(w, line) != nil {
				return // the browser has gone
			}
			sent = time.Now()
		}
		if line.Skipped > 0 {
			tick.Reset(slowOutputInterval)
		} else {
			tick.Reset(outputInterval)
		}
	}
}

// outputContext returns the context in which to follow the output of a task, or an error if the node
// does not show that task in time.
func (p *source) outputContext(ctx context.Context, id string) (context.Context, error) {
	limited, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	_, stale, err := p.readOrStale(limited, func(ctx context.Context) error {
		_, err := p.client.TaskWithElements(ctx, id, 0, "")
		return err
	})
	if stale {
		ctx = client.WithStale(ctx)
	}
	return ctx, err
}

func sendLine(w http.ResponseWriter, line OutputLine) error {
	err := json.NewEncoder(w).Encode(line)
	if err != nil {
		return err
	}
	return http.NewResponseController(w).Flush()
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
		first.Data = first.Data[dropped:]
		first.Offset += uint64(dropped)
		if len(first.Data) == 0 {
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
