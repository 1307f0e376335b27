package lineage

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/wire"
)

// A Unit is a line, a number of an array, a machine, or a whole task.
type Unit struct {
	// N is the number of its element in the task that was asked about, or 0 if it has none there.
	N       uint32
	Item    items.Item  // of a list or an array
	Machine core.NodeID // of a task for all machines
	Tries   []Try       // the oldest first; there is at least one
}

// A Try is what one task has done with a unit.
type Try struct {
	Task *wire.Task // never an element
	// Record is the element with the unit's command, or Task itself. It is nil if Task has not begun the unit.
	Record *wire.Task
	State  State
}

// A State is the outcome of a Try.
type State int

// The states.
const (
	Failed    State = iota // it has ended without success, or has never started
	Succeeded              // also if its machine could tell that only late
	Open                   // it has not succeeded yet, and its task has not ended
	Unknown                // it may still run on a machine that was lost
	Skipped                // it has not succeeded, but its task has
)

// stateOf returns the state of a try whose task has ended, given the records of its steps.
func stateOf(steps []*wire.Task) State {
	commandMayRun := func(t *wire.Task) bool { return mayRun(t) && !ledger.IsCheck(t) && !ledger.Reboots(t) }
	hasFailed := func(t *wire.Task) bool { return !HasSucceeded(t) && !mayRun(t) }
	switch {
	case slices.ContainsFunc(steps, commandMayRun):
		return Unknown
	case len(steps) == 0 || slices.ContainsFunc(steps, hasFailed):
		return Failed
	case slices.ContainsFunc(steps, mayRun):
		return Unknown
	}
	return Succeeded
}

// mayRun reports whether a task that must not run twice was taken from a machine that was lost, and that has
// not said since how the task ended.
func mayRun(t *wire.Task) bool {
	if lastResult(t) != nil {
		return false
	}
	n := len(t.Attempts)
	if t.Spec.GetExec() || ledger.ReasonCause(t) == core.CauseSkipped {
		return t.Status == ledger.Unknown // other attempts without a result never started
	}
	return t.Status == ledger.Unknown || t.Spec.GetOnce() && n > 0 && t.Attempts[n-1].Outcome == ledger.Requeued
}

// HasSucceeded reports whether a task has succeeded, even if its machine could tell that only after the task was
// given up as unknown.
func HasSucceeded(t *wire.Task) bool {
	return t.Status == ledger.Succeeded || t.Status == ledger.Unknown && lastResult(t).Good()
}

// lastResult returns the result of the last attempt, or nil.
func lastResult(t *wire.Task) *wire.Result {
	if n := len(t.Attempts); n > 0 {
		return t.Attempts[n-1].Result
	}
	return nil
}

// Has reports whether an element of the task that was asked about belongs to the unit.
func (u Unit) Has(element *wire.Task) bool {
	if u.Machine != 0 {
		return u.Machine == core.NodeID(element.Target)
	}
	return u.N == element.N
}

// Newest returns the last try.
func (u Unit) Newest() Try { return u.Tries[len(u.Tries)-1] }

// last returns the newest try that matches.
func (u Unit) last(matches func(Try) bool) (Try, bool) {
	for _, try := range slices.Backward(u.Tries) {
		if matches(try) {
			return try, true
		}
	}
	return Try{}, false
}

func (t Try) hasRun() bool { return len(t.Record.GetAttempts()) > 0 }

// Result returns the try whose files stand for the unit: the newest success, or else the newest try that has run
// or is still to run.
func (u Unit) Result() Try {
	if try, ok := u.last(func(t Try) bool { return t.State == Succeeded }); ok {
		return try
	}
	if try, ok := u.last(func(t Try) bool { return t.State == Open || t.hasRun() }); ok {
		return try
	}
	return u.Newest()
}

// SuccessBy returns the newest success in the tasks that had ended by a Unix time in nanoseconds, or else the
// Result. A retry that was only half done at that time thus gives none of its units.
func (u Unit) SuccessBy(nanos int64) Try {
	hadSucceeded := func(t Try) bool {
		return t.State == Succeeded && ledger.IsFinal(t.Task.Status) && t.Task.EndedNanos <= nanos
	}
	if try, ok := u.last(hadSucceeded); ok {
		return try
	}
	return u.Result()
}

// Standing returns the try that decides whether the unit needs another: the newest that is open or has succeeded,
// or else the newest that has run, if that may still run, or else the newest.
func (u Unit) Standing() Try {
	if try, ok := u.last(func(t Try) bool { return t.State == Open || t.State == Succeeded }); ok {
		return try
	}
	if try := u.Result(); try.State == Unknown {
		return try
	}
	return u.Newest()
}
