package sim

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// orderBook holds the executions of tasks that were to wait for others, or for a time, until
// the log is known as far as their grants.
type orderBook struct{ begun []*child }

// execute is a process that began.
func (b *orderBook) execute(k *child) {
	if ledger.Waits(k.Spec) {
		b.begun = append(b.begun, k)
	}
}

// check objects to those that were granted too early.
func (b *orderBook) check(end uint64, taskAt func(core.TaskID) *wire.Task) error {
	rest := b.begun[:0]
	for _, k := range b.begun {
		if k.Fence.Index() > end {
			rest = append(rest, k)
			continue
		}
		if t := taskAt(k.Task); t != nil && max(t.SubmittedNanos, t.ReleasedNanos) < k.Spec.AtNanos {
			return fmt.Errorf("task %s was to begin at %d, and was let go at %d", k.Task, k.Spec.AtNanos, t.ReleasedNanos)
		}
		for i, id := range append(k.Spec.After[:len(k.Spec.After):len(k.Spec.After)], k.Spec.AfterEnded...) {
			before := taskAt(core.TaskID(id))
			switch {
			case before == nil: // its record was dropped
			case !ledger.IsFinal(before.Status) || core.Fence(before.Final) > k.Fence:
				return fmt.Errorf("task %s has fence %d, and was to begin after task %s, which is %s with final record %d",
					k.Task, k.Fence, core.TaskID(id), before.Status, before.Final)
			case i < len(k.Spec.After) && before.Status != ledger.Succeeded:
				return fmt.Errorf("task %s was to begin if task %s succeeded, which is %s", k.Task, core.TaskID(id), before.Status)
			}
		}
	}
	b.begun = rest
	return nil
}
