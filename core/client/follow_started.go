package client

import (
	"context"
	"iter"
	"slices"
	"strconv"
	"strings"

	"hb/core/api"
)

// asStarted yields the index of each element of a task once it has left the queue. So all waiting
// elements share one connection to the node.
func (s *taskStream) asStarted(ctx context.Context, task *api.Task) iter.Seq[int] {
	return func(yield func(int) bool) {
		// GiveUpAfter also ends the wait for an element that never starts, which takes a reader.
		waits := !s.NoWait && s.GiveUpAfter == 0
		var queued []int
		for _, i := range indexesByStart(task.Elements) {
			if waits && task.Elements[i].Status == api.Queued {
				queued = append(queued, i)
			} else if !yield(i) {
				return
			}
		}
		for len(queued) > 0 {
			asked := queued[:min(len(queued), api.MaxStarted)]
			started, err := s.awaitElements(ctx, task, asked)
			var left []int
			for _, i := range asked {
				// After an error, the readers wait, or report it.
				if err == nil && !slices.Contains(started.Elements, task.Elements[i].N) {
					left = append(left, i)
				} else if !yield(i) {
					return
				}
			}
			queued = queued[len(asked)-len(left):]
			copy(queued, left)
		}
	}
}

// awaitElements waits until one of the elements with the given indexes has left the queue.
func (s *taskStream) awaitElements(ctx context.Context, task *api.Task, indexes []int) (*api.Started, error) {
	var numbers []string
	for _, i := range indexes {
		numbers = append(numbers, strconv.FormatUint(uint64(task.Elements[i].N), 10))
	}
	path := taskPath(s.ID, "/started?elements="+strings.Join(numbers, ","))
	return outlast(ctx, s.client, func() (*api.Started, error) { return get[api.Started](ctx, s.client, path) })
}
