package node

import (
	"slices"

	"hb/core"
	"hb/core/wire"
)

// applying tracks the entry that the node is applying, so that Abort can name it.
type applying struct {
	index uint64
	entry *wire.Entry // nil between entries
	// inLedger is true while the ledger applies the entry, and false while the parts react to it.
	inLedger bool
	// restored is the index of the last entry that the disk had when the node started.
	restored uint64
}

// Abort ends a node whose Step has panicked with the given value. If the node was applying a log
// entry, Abort returns the effects to perform in place of that Step's. The last one is a Stop
// that names the entry. Otherwise it returns nil, and the driver should go on panicking.
//
// The panic has cut the step short, so no effect was derived from the half-changed ledger. The
// entry is never skipped: this node's ledger would then differ from that of a member that can
// apply it.
func (n *Node) Abort(value any) []Effect {
	a := n.applying
	if a.entry == nil {
		return nil
	}
	// The driver reads secrets from the ledger to start an attempt. Ending the effects there is like a crash there.
	firstOrder := slices.IndexFunc(n.effects, func(f Effect) bool {
		switch f.(type) {
		case StartAttempt, RunnerOrder:
			return true
		}
		return false
	})
	if firstOrder >= 0 {
		n.effects = n.effects[:firstOrder]
	}

	fault := n.ledger.PanicFault(a.index, a.entry, value)
	if a.inLedger || a.index <= a.restored {
		fault = fault.WithHint("install a version of hb that can apply it; or, if the cluster has no leader any more, stop all members, "+
			"run hb recover --before %d on one voter, and then hb recover --rejoin on the others; see hb-operations(7)", a.index)
	} else {
		// Unlike the ledger, the parts have state that a restart clears. If that does not
		// help, the next start finds the entry on its disk.
		fault.Code = core.CodeInternal
		fault = fault.WithHint("start the node again")
	}
	n.stopped = true
	n.put(Stop{Fault: fault})
	return n.effects
}
