package client

import (
	"context"
	"fmt"
	"slices"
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
	first  sync.Once     // only the element's first event waits
	done   chan struct{} // closed after its last event
	isStep bool          // it belongs to a rolling run
}

// newElementOrder returns the order of a task, or nil if its elements run side by side.
func newElementOrder(task *api.Task) elementOrder {
	if task.Parallel != 1 {
		return nil
	}
	order := elementOrder{}
	for _, e := range task.Elements {
		order[e.N] = &elementTurn{done: make(chan struct{}), isStep: e.Step != nil}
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
	turn := o[n]
	if turn == nil {
		return
	}
	turn.first.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, orderPatience)
		defer cancel()
		var previous *elementTurn
		if turn.isStep {
			previous = o[stepBefore(ctx, task, n)]
		} else if o[n-1] != nil && hasEnded(ctx, task, n-1) { // otherwise its machine was passed over
			previous = o[n-1]
		}
		if previous == nil {
			return
		}
		select {
		case <-previous.done:
		case <-ctx.Done():
		}
	})
}

// hasEnded reports whether element n of a task is known to have ended.
func hasEnded(ctx context.Context, task *TaskHandle, n uint32) bool {
	record, err := task.client.Task(ctx, fmt.Sprintf("%s.%d", task.ID, n))
	return err == nil && api.IsFinal(record.Status)
}

// stepBefore returns the number of the element of a rolling run whose events precede those of element n, or 0.
// The numbers do not give that order, because machines such as the leader are postponed.
func stepBefore(ctx context.Context, task *TaskHandle, n uint32) uint32 {
	record, err := task.client.Task(ctx, task.ID)
	if err != nil {
		return 0
	}
	steps := slices.DeleteFunc(record.Elements, func(e api.Element) bool { return !api.IsFinal(e.Status) && e.N != n })
	slices.SortStableFunc(steps, api.CompareStarts)
	i := slices.IndexFunc(steps, func(e api.Element) bool { return e.N == n })
	if i < 1 {
		return 0
	}
	return steps[i-1].N
}

// indexesByStart returns the indexes of elements, sorted with api.CompareStarts. Readers must be started in this order:
// their number is limited, and each waits for the element that started before its own.
func indexesByStart(elements []api.Element) []int {
	indexes := make([]int, len(elements))
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortStableFunc(indexes, func(i, k int) int { return api.CompareStarts(elements[i], elements[k]) })
	return indexes
}
