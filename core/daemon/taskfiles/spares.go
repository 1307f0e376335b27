package taskfiles

import (
	"context"
	"time"

	"hb/core/files/space"
	"hb/core/files/spares"
	"hb/core/node/tasks"
	"hb/core/tasks/workdir"
)

const (
	// expireEvery is how often a node that has spares looks whether they are still needed.
	expireEvery = 5 * time.Second
	// workerSpareGap is how long a worker keeps unused spares. It cannot tell when their task ends.
	workerSpareGap = 30 * time.Second
)

// clearSpares deletes all spares, and reports whether there were any.
func (m *Manager) clearSpares() bool { return spares.Clear(workdir.SparesDir(m.o.DataDir)) }

// expireSpares deletes the spares that are no longer needed, and all of them when the node ends.
func (m *Manager) expireSpares() {
	m.clearSpares() // those of an earlier run
	defer m.Spares.Close()
	var due <-chan time.Time // nil while there are none
	for {
		select {
		case <-m.Spares.Stored():
			if due == nil {
				due = time.After(expireEvery)
			}
		case <-due:
			due = nil
			if m.Spares.Expire(m.spareExpiry()) {
				due = time.After(expireEvery)
			}
		case <-m.o.Context.Done():
			return
		}
	}
}

// spareExpiry returns a function that reports whether the spares of a bundle are to be deleted now.
func (m *Manager) spareExpiry() func(bundle string, unused time.Duration) bool {
	if u, err := space.Of(workdir.Dir(m.o.DataDir)); err == nil && u.Check(space.Amount{}) != nil {
		return func(string, time.Duration) bool { return true }
	}
	if m.o.Worker {
		return func(_ string, unused time.Duration) bool { return unused >= workerSpareGap }
	}
	ctx, cancel := context.WithTimeout(m.o.Context, expireEvery)
	defer cancel()
	open, _ := ask[tasks.BlobsView](ctx, m, tasks.GetBlobs{}) // without a leader, no further element comes
	return func(bundle string, unused time.Duration) bool { return !open.Wanted[bundle] || unused >= lineGap }
}
