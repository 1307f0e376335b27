package control

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/node"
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
	task, err := one[*wire.Task](r.Context(), s, node.GetTask{Task: id})
	if err != nil {
		return err
	}
	format := "task %s has no element %d"
	if n <= uint64(task.GetSpec().GetArray()) || task.Held && task.GetSpec().GetAll() {
		format = "task %s has not started element %d"
	}
	return core.Faultf(core.CodeUnheard, format, id, n).WithHint("hb task show %s lists its elements", id)
}
