package dispatch

import (
	"hb/core/consensus/ledger"
	"hb/core/wire"
	"slices"
	"time"
)

// backOff is how long a task that is queued again waits: doubling with each
// failure of its own. A loss is hardly the task's fault, and was waited for
// already: the first is made good at once, further ones in a row after RetryFirst. A task
// that brings files waits twice as long each time: a disk without room for them stays so for
// a while, and each attempt is in the log.
func backOff(t *wire.Task) time.Duration {
	n := len(t.Attempts)
	switch {
	case n == 0:
		return 0
	case t.Attempts[n-1].Outcome == ledger.Ended && t.Failures > 0:
		return min(RetryMost, RetryFirst<<min(int(t.Failures)-1, 10))
	case t.Attempts[n-1].Outcome != ledger.Ended && n > 1 && t.Attempts[n-2].Outcome != ledger.Ended:
		if !bringsFiles(t.Spec) {
			return RetryFirst
		}
		inRow := 0
		for _, a := range slices.Backward(t.Attempts) {
			if a.Outcome == ledger.Ended {
				break
			}
			inRow++
		}
		return min(RetryMost, RetryFirst<<min(inRow-2, 10))
	}
	return 0
}
