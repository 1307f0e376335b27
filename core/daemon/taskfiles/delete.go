package taskfiles

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hb/core"
	"hb/core/files/replace"
	"hb/core/node/status"
)

// deletionsFile is in the data directory while a worker has yet to confirm a deletion.
const deletionsFile = "deletions"

// deletions are those that workers have missed. A worker does not read the log, so the member that
// was asked for a deletion repeats it until the worker confirms it or has left.
type deletions struct {
	mu     sync.Mutex
	loaded bool
	fences map[uint64][]uint64 // by the ID of the worker
}

// DeleteOnWorker implements control.Deleter.
func (m *Manager) DeleteOnWorker(ctx context.Context, worker core.NodeID, fences []uint64) error {
	err := m.sendDeletion(ctx, worker, fences)
	if err != nil {
		m.changeDeletions(func(missed map[uint64][]uint64) {
			missed[uint64(worker)] = append(missed[uint64(worker)], fences...)
		})
	}
	return err
}

// missedDeletions returns the deletions that are to be repeated.
func (m *Manager) missedDeletions() map[uint64][]uint64 {
	m.deletions.mu.Lock()
	defer m.deletions.mu.Unlock()
	m.loadDeletions()
	return maps.Clone(m.deletions.fences)
}

// loadDeletions reads the file once. The caller holds the lock.
func (m *Manager) loadDeletions() {
	d := &m.deletions
	if d.loaded {
		return
	}
	path := filepath.Join(m.o.DataDir, deletionsFile)
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &d.fences)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.o.Warn(fmt.Sprintf("%s cannot be read, so workers keep the output of some deleted tasks until it expires: %v", path, err))
	}
	if err != nil || d.fences == nil {
		d.fences = map[uint64][]uint64{}
	}
	d.loaded = true
}

// changeDeletions changes the missed deletions, and writes them to the disk.
func (m *Manager) changeDeletions(change func(missed map[uint64][]uint64)) {
	d := &m.deletions
	d.mu.Lock()
	defer d.mu.Unlock()
	m.loadDeletions()
	change(d.fences)
	path := filepath.Join(m.o.DataDir, deletionsFile)
	var err error
	if len(d.fences) == 0 {
		err = os.RemoveAll(path)
	} else {
		err = replace.Write(path, func(w io.Writer) error { return json.NewEncoder(w).Encode(d.fences) })
	}
	if err != nil {
		m.o.Warn("after a restart, this node may not repeat the deletions that workers have missed: " + err.Error())
	}
}

// repeatDeletions sends the missed deletions to the workers that are up, until the node ends.
func (m *Manager) repeatDeletions() {
	for {
		select {
		case <-time.After(watchEvery):
		case <-m.o.Context.Done():
			return
		}
		for worker, fences := range m.missedDeletions() {
			if !m.repeatDeletion(core.NodeID(worker), fences) {
				continue
			}
			m.changeDeletions(func(missed map[uint64][]uint64) {
				missed[worker] = missed[worker][len(fences):] // others may have been added meanwhile
				if len(missed[worker]) == 0 {
					delete(missed, worker)
				}
			})
		}
	}
}

// repeatDeletion reports whether a worker has deleted the attempts now, or has left the cluster.
func (m *Manager) repeatDeletion(worker core.NodeID, fences []uint64) bool {
	ctx, cancel := context.WithTimeout(m.o.Context, time.Minute)
	defer cancel()
	query := status.GetMembers{Of: []core.NodeID{worker}}
	view, err := ask[status.MembersView](ctx, m, query)
	if err == nil && len(view.Members) == 0 {
		query.Agreed = true // a node that has just started may not have applied the worker's row yet
		view, err = ask[status.MembersView](ctx, m, query)
	}
	if err != nil {
		return false
	}
	if len(view.Members) == 0 || view.Members[0].Status == core.Left {
		return true
	}
	return view.Members[0].Status == core.Alive && m.sendDeletion(ctx, worker, fences) == nil
}

// sendDeletion tells a worker to delete what the attempts with these fences have left.
func (m *Manager) sendDeletion(ctx context.Context, worker core.NodeID, fences []uint64) error {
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
