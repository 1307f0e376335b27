package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"hb/core/api"
)

// orderPatience is how long an element's events wait for the previous element's events. The wait is limited
// because the previous element's machine may go down before its output is read.
const orderPatience = 5 * time.Second

// An elementOrder keeps the events of elements that ran one after another from overtaking each other.
// It has an entry for the number of each element. A nil elementOrder delays nothing.
type elementOrder map[uint32]*elementTurn

// An elementTurn is the place of one element in an elementOrder.
type elementTurn struct {
	first sync.Once     // only the element's first event waits
	done  chan struct{} // closed after its last event
}

// newElementOrder returns the order of a task, or nil if its elements run side by side.
func newElementOrder(task *api.Task) elementOrder {
	if task.Parallel != 1 {
		return nil
	}
	order := elementOrder{}
	for _, e := range task.Elements {
		order[e.N] = &elementTurn{done: make(chan struct{})}
	}
	return order
}

// finish records that element n has no more events.
func (o elementOrder) finish(n uint32) {
	if turn := o[n]; turn != nil {
		close(turn.done)
	}
}

// await returns when element n of a task may emit its events.
func (o elementOrder) await(ctx context.Context, task *TaskHandle, n uint32) {
	previous := o[n-1]
	if previous == nil {
		return
	}
	o[n].first.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, orderPatience)
		defer cancel()
		// If the previous element is still open, its machine was postponed, like the leader in a rolling run.
		record, err := task.client.Task(ctx, fmt.Sprintf("%s.%d", task.ID, n-1))
		if err != nil || !api.IsFinal(record.Status) {
			return
		}
		select {
		case <-previous.done:
		case <-ctx.Done():
		}
	})
}
