package sim

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A resumeBook checks that a closed grant comes back only when that can do no harm. It knows the
// rules of hb-guarantees(7), and not the ledger's own marks.
type resumeBook struct {
	// closed are the grants that were taken from a machine, and are the last of their tasks.
	closed map[core.Fence]core.NodeID
	// void are those among them whose machine was evicted or forgotten since.
	void map[core.Fence]bool
	// resumed and late count the attempts that have continued, and the late results that have counted.
	resumed, late int
}

// see is shown each outcome, with the record that its task had before.
func (b *resumeBook) see(o *ledger.Outcome, before *wire.Task) error {
	if b.closed == nil {
		b.closed, b.void = map[core.Fence]core.NodeID{}, map[core.Fence]bool{}
	}
	for _, m := range o.Members {
		for fence, machine := range b.closed { // in any order: it only fills a set
			if machine == core.NodeID(m.Row.Id) && (m.Evict || m.State == directory.Left) {
				b.void[fence] = true
			}
		}
	}
	was, is := lastAttempt(before), lastAttempt(o.Task)
	if was == nil || is == nil {
		return nil
	}
	fence := core.Fence(was.Fence)
	if is.Fence == was.Fence && was.Outcome == "" && is.Outcome == ledger.Requeued {
		b.closed[fence] = core.NodeID(was.Node)
		return nil
	}
	comesBack := is.Fence == was.Fence && was.Outcome != "" && (is.Outcome == "" || is.Outcome == ledger.Ended && was.Outcome != ledger.Ended)
	if comesBack || is.Fence != was.Fence {
		defer delete(b.closed, fence)
	}
	if !comesBack {
		return nil
	}
	if is.Outcome == "" {
		b.resumed++
	} else {
		b.late++
	}
	spec := before.Spec
	switch {
	case before.Status != ledger.Queued:
		return fmt.Errorf("attempt %d of task %s comes back although the task was %s", was.N, ledger.Name(before), before.Status)
	case spec.Once || spec.Exclusive != "" || len(spec.AtMost) > 0:
		return fmt.Errorf("attempt %d of task %s comes back although the task runs once, or under a key", was.N, ledger.Name(before))
	case b.void[fence]:
		return fmt.Errorf("attempt %d of task %s comes back although its machine was evicted or forgotten", was.N, ledger.Name(before))
	}
	return nil
}
