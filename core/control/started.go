package control

import (
	"net/http"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/api"
	"hb/core/node/tasks"
)

// started answers with those of some elements that have left the queue, once there are some.
func (s server) started(r *http.Request) (any, error) {
	id, err := pathTask(r)
	if err != nil {
		return nil, err
	}
	q := tasks.ListStarted{Task: id}
	for word := range strings.SplitSeq(r.URL.Query().Get("elements"), ",") {
		n, err := strconv.ParseUint(word, 10, 32)
		if err != nil || len(q.Elements) == api.MaxStarted {
			return nil, core.Faultf(core.CodeUsage, "elements: expected 1 to %d numbers with commas between them", api.MaxStarted)
		}
		q.Elements = append(q.Elements, uint32(n))
	}
	v, err := one[tasks.StartedView](r.Context(), s, q)
	if err != nil {
		return nil, err
	}
	return api.Started{Schema: "hb.started/1", Elements: v}, nil
}
