package tasks

import (
	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// ListRetries asks for the retries of an original, as this node has applied them. Its answer is a
// [ListView] with all of them.
type ListRetries struct {
	request
	Original core.TaskID
}

func (p *Part) handleListRetries(id uint64, q ListRetries) {
	recent := p.view.Ledger().Retries(q.Original)
	p.replyLater(id, func(h History) (any, error) {
		if h == nil {
			return ListView{Tasks: recent}, nil
		}
		v := ListView{Incomplete: h.Fetching()}
		older, err := h.Retries(q.Original)
		v.Tasks, _, _ = new(ledger.Query).Merge(recent, older)
		return v, err
	})
}

// WholeRetrySpec is like [RetrySpec], but refuses a rolling run, which can only be continued.
func WholeRetrySpec(t *wire.Task) (*wire.Spec, *core.Fault) {
	spec, fault := RetrySpec(t)
	if spec.Drains() {
		f := core.Faultf(core.CodeNo, "task %s went over the members one after the other, and cannot start again with all of them", ledger.Name(t))
		return nil, f.WithHint("hb task retry --failed %s continues with the remaining members", ledger.Name(t))
	}
	return spec, fault
}

// RetrySpec returns the spec with which t is submitted again. It has no key, which would
// find t itself, and no start time. It waits for nothing: the caller chooses that, and sets Retry.
// RetrySpec returns an error if t has not ended, or is an element.
func RetrySpec(t *wire.Task) (*wire.Spec, *core.Fault) {
	switch {
	case !ledger.IsFinal(t.Status):
		return nil, core.Faultf(core.CodeNo, "task %s has not ended: it is %s", ledger.Name(t), t.Status)
	case t.N > 0:
		return nil, core.Faultf(core.CodeNo, "%s is an element of a task: only the whole task can be submitted again", ledger.Name(t))
	}
	spec := proto.CloneOf(t.Spec)
	spec.Key, spec.Avoid = "", nil
	spec.Repetition = false
	spec.NoTruncate = false // no reader is attached to a retry
	spec.After, spec.AfterEnded, spec.AtNanos = nil, nil, 0
	spec.Follows = ledger.Predecessors(t.Spec)
	spec.Retry = nil
	return spec, nil
}
