package taskfiles

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"hb/core"
)

// DeleteOnWorker implements control.Deleter.
func (m *Manager) DeleteOnWorker(ctx context.Context, worker core.NodeID, fences []uint64) error {
	body, err := json.Marshal(fences)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodDelete, fmt.Sprintf("http://%v/outputs", worker), bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header["Idempotency-Key"] = nil // lets net/http repeat it after a stale connection
	answer, err := m.workers.Do(r)
	if err != nil {
		return err
	}
	_ = answer.Body.Close() // the worker logs its reason
	if answer.StatusCode != http.StatusNoContent {
		return fmt.Errorf("the worker answers with status %d", answer.StatusCode)
	}
	return nil
}
