package gate

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// AlertPatience is how long an alert waits for an older one.
const AlertPatience = 15 * time.Second

// Parks reports whether a queued task must wait outside its lane, where it would be in the way of its
// schedule's other runs. It also returns the task whose next change can end the wait. That is an earlier run of
// the schedule, the task itself if it waits for its files, or zero if it waits for the end of a pause.
//
// Elements that wait for an earlier run are not parked, but Blocked.
func (k *Keeper) Parks(t *wire.Task) (awaited core.TaskID, parks bool) {
	switch {
	case k.isPaused(t):
		return core.TaskID{}, true
	case k.AwaitsFiles(t):
		return ledger.WholeID(t), true
	case t.Schedule == "":
		return core.TaskID{}, false
	}
	return k.EarlierRun(core.TaskID(t.Id))
}

// IsParked reports whether Parks does.
func (k *Keeper) IsParked(t *wire.Task) bool {
	_, parks := k.Parks(t)
	return parks
}

// isPaused reports whether a run's schedule was paused during the run's delay.
func (k *Keeper) isPaused(t *wire.Task) bool { return ledger.Runs{Of: k.opt.Ledger()}.IsHeld(t) }

// EarlierRun returns the run of the same schedule for which a run waits, and reports whether there is one.
func (k *Keeper) EarlierRun(run core.TaskID) (core.TaskID, bool) {
	earlier, waits := k.opt.Ledger().EarlierRun(run)
	if !waits {
		return core.TaskID{}, false
	}
	return core.TaskID(earlier.Id), true
}

// AwaitsEarlierRun reports whether EarlierRun does.
func (k *Keeper) AwaitsEarlierRun(run core.TaskID) bool {
	_, waits := k.EarlierRun(run)
	return waits
}

// AwaitsOlderAlert reports whether a queued alert still waits for an older alert that it contradicts. The
// older alert has AlertPatience to start, and as long again to end.
func (k *Keeper) AwaitsOlderAlert(t *wire.Task) bool {
	return slices.ContainsFunc(ledger.Runs{Of: k.opt.Ledger()}.Contradicted(t), func(older *wire.Task) bool {
		since := max(t.SubmittedNanos, ledger.OpenAttempt(older).GetGrantedNanos())
		waited := time.Duration(k.opt.Wall() - since).Abs() // a clock that is set back must not extend the wait
		return waited < AlertPatience || k.fleet.Plan(core.TaskID(older.Id)) != nil
	})
}
