package recovery

import (
	"runtime/debug"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A PanicError reports that a bug made the ledger panic. It wraps a *core.Fault.
type PanicError struct {
	Fault *core.Fault
	Index uint64 // of the entry that was applied; 0 if there was none
	Stack string // for a bug report
}

// Error returns the message of the fault.
func (e *PanicError) Error() string { return e.Fault.Message }

// Unwrap returns the fault.
func (e *PanicError) Unwrap() error { return e.Fault }

// applyEntry applies an entry. After an error, the state is half changed and must be dropped.
func applyEntry(s *ledger.State, index uint64, e *wire.Entry) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{Fault: s.PanicFault(index, e, value), Index: index, Stack: string(debug.Stack())}
		}
	}()
	s.Apply(index, e)
	return nil
}

// endMayHaveRun calls s.EndMayHaveRun. That runs the same code as the end of a task in an entry,
// and so can meet the same bugs. After an error, the state is half changed and must be dropped.
func endMayHaveRun(s *ledger.State, now int64) (err error) {
	defer func() {
		if value := recover(); value != nil {
			fault := core.Faultf(core.CodeInternal, "a bug keeps this hb from ending the tasks with --once that may have run: %v", value).
				WithHint("the log in the data directory is unchanged; try --paused, another version of hb, or an earlier state")
			err = &PanicError{Fault: fault, Stack: string(debug.Stack())}
		}
	}()
	s.EndMayHaveRun(now)
	return nil
}
