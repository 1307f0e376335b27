package client

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"hb/core/api"
)

// maxHeldOutput is how many bytes of output wait in memory for earlier lines with KeepOrder.
// What exceeds it is read again when its turn comes.
const maxHeldOutput = 64 << 20

// readLines reads the lines in pages as they end. A page has all output that is short, so
// most lines need no request of their own.
func (s *taskStream) readLines(ctx context.Context) (*api.Task, error) {
	task, wanted := s.record, math.MaxInt
	if s.NoWait {
		var err error
		if task, err = s.awaitStart(ctx); err != nil {
			return nil, err
		}
		wanted = 0
		for _, e := range task.Elements {
			if api.IsFinal(e.Status) {
				wanted++
			}
		}
	}
	order := lineOrder{next: 1, held: map[uint32]*api.EndedElement{}}
	for after := 0; after < wanted; {
		page, err := s.client.Ended(ctx, s.ID, after)
		if err != nil {
			return nil, err
		}
		for i := range page.Elements {
			due := []*api.EndedElement{&page.Elements[i]}
			if s.KeepOrder {
				due = order.add(due[0])
			}
			if err := s.emitLines(ctx, due); err != nil {
				return nil, err
			}
		}
		if after = page.Next; page.Task != nil {
			task = page.Task
			break
		}
		if err := s.emit(ctx, TaskEvent{Kind: CaughtUp}); err != nil {
			return nil, err
		}
	}
	return task, s.emitLines(ctx, order.rest())
}

// emitLines emits the output of each line's last attempt, and then its end.
func (s *taskStream) emitLines(ctx context.Context, lines []*api.EndedElement) error {
	for _, line := range lines {
		whole, err := true, error(nil)
		switch {
		case s.NoOutput:
		case line.Truncated:
			_, whole, err = (&outputReader{taskStream: s, element: line.N, first: line.Attempt, attempt: line.Attempt}).run(ctx)
		default:
			for _, piece := range []api.Output{{Stream: "stdout", Data: line.Stdout}, {Stream: "stderr", Data: line.Stderr}} {
				if piece.Attempt = line.Attempt; err == nil && len(piece.Data) > 0 {
					err = s.emit(ctx, TaskEvent{Kind: Printed, Element: line.N, Output: &piece})
				}
			}
		}
		if err == nil {
			err = s.emit(ctx, TaskEvent{Kind: ElementEnded, Element: line.N, Line: line, Incomplete: !whole})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lineOrder holds lines back until all before them have ended.
type lineOrder struct {
	next  uint32
	held  map[uint32]*api.EndedElement
	bytes int // of the output in held
}

// add takes a line that has ended, and returns the lines whose turn has come.
func (o *lineOrder) add(e *api.EndedElement) (due []*api.EndedElement) {
	if o.bytes+len(e.Stdout)+len(e.Stderr) > maxHeldOutput && e.N != o.next {
		e.Stdout, e.Stderr, e.Truncated = nil, nil, true
	}
	o.held[e.N], o.bytes = e, o.bytes+len(e.Stdout)+len(e.Stderr)
	for e := o.held[o.next]; e != nil; e = o.held[o.next] {
		delete(o.held, o.next)
		due, o.next, o.bytes = append(due, e), o.next+1, o.bytes-len(e.Stdout)-len(e.Stderr)
	}
	return due
}

// rest returns, in order, the lines that wait for one that has not ended.
func (o *lineOrder) rest() []*api.EndedElement {
	return slices.SortedFunc(maps.Values(o.held), func(a, b *api.EndedElement) int { return cmp.Compare(a.N, b.N) })
}
