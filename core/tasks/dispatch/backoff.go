package dispatch

import (
	"slices"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

const (
	// RetryFirst is the first pause of a task that is queued again.
	RetryFirst = time.Second
	// RetryMost is the longest pause of a task that has failed, or was given back.
	RetryMost = time.Minute
	// lostMost is the longest pause of a task that is lost again and again.
	lostMost = 15 * time.Minute
	// stableAfter is how long an attempt must last for the losses before it to be forgotten.
	stableAfter = time.Hour
)

// backOff returns how long a task that is queued again waits. The pause doubles with each failure,
// and from the second loss in a row on, because the task may be what brings its members down. It
// also doubles if a task with files or needs is given back again and again: a full disk stays so for
// a while, and the free memory of a machine may swing.
func backOff(t *wire.Task, wall int64) time.Duration {
	if t.NotBeforeNanos != 0 {
		return delayLeft(t, wall)
	}
	inRow := 0
	for inRow < len(t.Attempts) && t.Attempts[len(t.Attempts)-1-inRow].Outcome != ledger.Ended {
		inRow++
	}
	doubled := func(n int) time.Duration { return RetryFirst << min(n-1, 10) }
	if inRow == 0 && t.Failures > 0 {
		return retryDelay(t)
	}
	if inRow >= 2 && ledger.IsCheck(t) { // it brings no files
		return RetryFirst
	}
	if inRow < 2 {
		return 0
	}
	last := t.Attempts[len(t.Attempts)-1]
	switch n, lost := losses(t, wall); {
	case n > 1 && lost == last && last.Result.GetUnstarted():
		return min(RetryMost, doubled(n-1))
	case n > 1 && lost == last:
		return min(lostMost, doubled(n-1))
	case last.Result.GetUnstarted():
		return 0
	case task.BringsFiles(t.Spec), len(last.Has) > 0 && last.Result == nil:
		return min(RetryMost, doubled(inRow-1))
	}
	return RetryFirst
}

// firstCheckPause is the pause after the first failure of a check. It is short, because the check often comes
// just before a restarted service is ready.
const firstCheckPause = 100 * time.Millisecond

// retryDelay returns how long a task waits after a failure.
func retryDelay(t *wire.Task) time.Duration {
	if ledger.IsCheck(t) {
		return min(ledger.CheckPause, firstCheckPause<<min(t.Failures-1, 10))
	}
	return ledger.DefaultRetryDelay(t.Failures)
}

// backOffLeft returns what remains of the back-off of a task that has failed under an earlier leader.
// The time of the failure is that of its member's clock, so the result is at most the whole back-off.
// A lost attempt has no such time, and its task does not wait.
func backOffLeft(t *wire.Task, wall int64) time.Duration {
	if t.Failures == 0 || t.NotBeforeNanos != 0 || len(t.Attempts) == 0 {
		return 0
	}
	last := t.Attempts[len(t.Attempts)-1]
	if last.Outcome != ledger.Ended {
		return 0
	}
	elapsed := time.Duration(wall - last.Result.GetEndedNanos())
	return max(0, retryDelay(t)-max(0, elapsed))
}

// delayLeft returns what remains of a task's jitter or retry delay. A clock that has stepped back
// makes it wait no longer than it was to wait in all.
func delayLeft(t *wire.Task, wall int64) time.Duration {
	return time.Duration(max(0, min(ledger.DelayLength(t), t.NotBeforeNanos-wall)))
}

// losses returns how many of a task's attempts in a row were lost or hung at their start, and the
// last of them. Attempts that were given back, or that a drain or a stop ended, do not count.
func losses(t *wire.Task, wall int64) (n int, last *wire.Attempt) {
	for _, a := range slices.Backward(t.Attempts) {
		if a.Outcome == ledger.Ended || time.Duration(wall-a.GrantedNanos) >= stableAfter {
			break
		}
		wall = a.GrantedNanos
		if a.Lost || a.Result.GetLost() || a.Result.Hung() {
			n++
			if last == nil {
				last = a
			}
		}
	}
	return n, last
}
