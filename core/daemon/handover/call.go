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

	"hb/core/daemon/taskfiles"
	"hb/core/files/transfer"
)

const (
	// answerLimit is how long a machine may take to say which results it has. quickLimit replaces it
	// while a user or a task waits.
	answerLimit = 5 * time.Second
	quickLimit  = 2 * time.Second
	// releasePatience is how long a machine may take to pass all its results on.
	releasePatience = 12 * time.Hour
	// maxBody limits the JSON of a request or an answer.
	maxBody = 16 << 20
	// fanOut is how many machines are called at a time.
	fanOut = 16
)

// post sends JSON to a machine, and decodes its answer unless that is nil.
func (s *Service) post(ctx context.Context, to taskfiles.Peer, path string, patience time.Duration, request, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	response, err := s.files.Call(ctx, to, taskfiles.Request{
		Method: http.MethodPost, Path: path, Body: bytes.NewReader(body),
		Header:  http.Header{"Idempotency-Key": nil}, // lets net/http repeat it after a stale connection
		Options: transfer.Options{Patience: patience},
	})
	if err != nil {
		return fmt.Errorf("%s does not answer: %w", to.Name(), causeOf(ctx, err))
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	switch {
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
	return s.post(ctx, to, path, answerLimit, request, nil) == nil
}

// readJSON decodes the body of a request. If that fails, it refuses the request.
func readJSON(w http.ResponseWriter, r *http.Request, into any) bool {
	err := json.NewDecoder(io.LimitReader(r.Body, maxBody)).Decode(into)
	if err != nil {
		http.Error(w, "expected a list in JSON", http.StatusBadRequest)
	}
	return err == nil
}

// inParallel calls do for each element, for fanOut at a time.
func inParallel[T any](all []T, do func(T)) {
	for wave := range slices.Chunk(all, fanOut) {
		var group sync.WaitGroup
		for _, e := range wave {
			group.Go(func() { do(e) })
		}
		group.Wait()
	}
}
