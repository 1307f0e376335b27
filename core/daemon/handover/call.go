package handover

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/tasks/runnerd"
)

const (
	// answerLimit is how long a machine may take to say which results it has. quickLimit replaces it
	// while a user or a task waits.
	answerLimit = 5 * time.Second
	quickLimit  = 2 * time.Second
	// maxBody limits the JSON of a request or an answer.
	maxBody = 16 << 20
	// fanOut is how many machines are called at a time.
	fanOut = 16
)

// post sends JSON to a machine, and decodes its answer unless that is nil.
func (s *Service) post(ctx context.Context, to taskfiles.Peer, path string, request, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	via, host := s.files.Endpoint(to)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+host+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header["Idempotency-Key"] = nil // lets net/http repeat it after a stale connection
	response, err := via.Do(r)
	if err != nil {
		return fmt.Errorf("%s does not answer: %w", to.Name(), causeOf(ctx, err))
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	switch {
	case response.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%s runs an older hb", to.Name())
	case response.StatusCode == http.StatusConflict:
		return fmt.Errorf("%s: %w", to.Name(), errEvicting)
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s answers with status %d", to.Name(), response.StatusCode)
	case answer != nil && json.NewDecoder(io.LimitReader(response.Body, maxBody)).Decode(answer) != nil:
		return fmt.Errorf("%s has not finished its answer", to.Name())
	}
	return nil
}

// notify is post for a hint, whose loss a later scan or audit makes up for.
func (s *Service) notify(ctx context.Context, to taskfiles.Peer, path string, request any) (ok bool) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	return s.post(ctx, to, path, request, nil) == nil
}

// readJSON decodes the body of a request. If that fails, it refuses the request.
func readJSON(w http.ResponseWriter, r *http.Request, into any) bool {
	err := json.NewDecoder(io.LimitReader(r.Body, maxBody)).Decode(into)
	if err != nil {
		http.Error(w, "expected a list in JSON", http.StatusBadRequest)
	}
	return err == nil
}

// inParallel calls do for each machine, for fanOut at a time.
func inParallel(machines []taskfiles.Peer, do func(taskfiles.Peer)) {
	for wave := range slices.Chunk(machines, fanOut) {
		var group sync.WaitGroup
		for _, p := range wave {
			group.Go(func() { do(p) })
		}
		group.Wait()
	}
}

// A question says how sure a machine must be that it has a result. It is the query of the request.
// Machines before hb 0.9 take each for isPresent.
type question string

const (
	isPresent question = ""
	willKeep  question = "keep" // the caller is about to give up its own copy
)

// askHas asks a machine which of some attempts' results it has. The limit is for each batch.
func (s *Service) askHas(ctx context.Context, machine taskfiles.Peer, q question, fences []uint64, limit time.Duration) (all []bool, err error) {
	for batch := range slices.Chunk(fences, copies.BatchSize) {
		var has []bool
		ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %s", core.FormatDuration(limit)))
		err := s.post(ctx, machine, "/copies?"+string(q), batch, &has)
		cancel()
		if err != nil {
			return nil, err
		}
		if len(has) != len(batch) {
			return nil, fmt.Errorf("%s answers without a list of its copies", machine.Name())
		}
		all = append(all, has...)
	}
	return all, nil
}

// serveHas answers askHas.
func (s *Service) serveHas(w http.ResponseWriter, r *http.Request) {
	var fences []uint64
	if !readJSON(w, r, &fences) {
		return
	}
	if s.copier.Leaving() {
		refuse(w, errLeaving)
		return
	}
	q := question(r.URL.RawQuery)
	if q != isPresent && s.evicting.Load() {
		http.Error(w, errEvicting.Error(), http.StatusConflict)
		return
	}
	has := make([]bool, len(fences))
	for i, f := range fences {
		has[i] = s.has(core.Fence(f))
	}
	_ = json.NewEncoder(w).Encode(has) // a member that has gone asks again
}

// has reports whether the results of an attempt are here, as a copy or as the original.
func (s *Service) has(f core.Fence) bool {
	_, err := s.store.find(f)
	return err == nil || runnerd.HasLeft(s.dataDir, f)
}
