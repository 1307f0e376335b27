package control

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// explainMissing says why the element ID.N in the path of a request was not found, and returns
// any other error as it is. The node knows only the element's own ID, which no user has seen,
// and cannot tell an element that never was from one that has expired.
func (s server) explainMissing(r *http.Request, err error) error {
	var fault *core.Fault
	word, number, _ := strings.Cut(r.PathValue("id"), ".")
	id, idErr := core.ParseTaskID(word)
	n, numberErr := strconv.ParseUint(number, 10, 32)
	if idErr != nil || numberErr != nil || !errors.As(err, &fault) || fault.Code != core.CodeUnheard {
		return err
	}
	task, err := one[*wire.Task](r.Context(), s, tasks.Get{Task: id})
	if err != nil {
		return err
	}
	format := "task %s has no element %d"
	if n <= uint64(task.GetSpec().GetArray()) || task.Held && task.GetSpec().GetAll() {
		format = "task %s has not started element %d"
	}
	fault = core.Faultf(core.CodeUnheard, format, id, n)
	if now, ok := s.renumbered(r.Context(), task, uint32(n)); ok {
		return fault.WithHint("a retry counts its elements from 1: the former element %d is %s.%d", n, id, now)
	}
	return fault.WithHint("hb task show %s lists its elements", id)
}

// renumbered returns the element of a retry that repeats element n of the original task, if n
// is not also the number of one of the retry's own elements.
func (s server) renumbered(ctx context.Context, t *wire.Task, n uint32) (uint32, bool) {
	f, ok := s.backend.(Files)
	if !ok || len(t.GetSpec().GetItems().GetId()) == 0 || n <= t.Spec.Array {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, itemsLimit)
	defer cancel()
	all, err := f.Items(ctx, t.Spec.Items)
	if err != nil {
		return 0, false
	}
	for at := range t.Spec.Array {
		if item, ok := all.At(at + 1); ok && item.N == n {
			return at + 1, true
		}
	}
	return 0, false
}
