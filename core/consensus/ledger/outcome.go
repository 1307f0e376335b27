package ledger

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// Outcome is what one command came to.
type Outcome struct {
	// Fence is the command's position in the log; of an Assign that was
	// accepted, the token of its grant.
	Fence core.Fence
	// Command is the command itself.
	Command *wire.Command
	// By is who asked for it, as USER@MEMBER; empty: nobody did.
	By string
	// Verdict is nil for yes, else why not, with an exit code.
	Verdict *wire.Verdict
	// Repeated says that the same command stands in the log before this one, and has its
	// answer from there.
	Repeated bool
	// Task is the record, as it is now, of the task that the command is about:
	// also when it was refused, nil when there is none. For a Submit whose key
	// is taken it is the first task of that key.
	Task *wire.Task
	// Earlier stands for that first task if its record has moved to the history.
	Earlier *wire.HeldKey
	// Also are the other records that the command has changed: elements of the
	// task, or the task that it is an element of.
	Also []*wire.Task
	// Members are the rows of the directory that changed.
	Members []*wire.Agreed
	// Locked says that some lock has other sessions than before.
	Locked bool
	// Sessions are those that have begun, ended or got their lock.
	Sessions []locktable.SessionID
	// InTime says that a schedule has ceased to be overdue, and so can become overdue again.
	InTime bool
	// Events are for `hb events`, in order.
	Events []Event

	muted    []string // members whose Events fire no schedule (flapping.go)
	deferred []Event  // earlier events that fire schedules now

	ended []*wire.Task // the final records that the command has brought about
	made  uint64       // how many tasks schedules have made of that, and of its events
	twins uint64       // see hookCause

	origin     string // of the tasks that the event at hand makes; see wire.Task
	byNonAdmin bool   // another user than an administrator has caused that event
	repeating  string // the schedule that is repeating its alert about that event
	aboutJob   uint64 // of the next task that an event makes; see wire.Task
}

// afterLastEntry returns an outcome for a change that no command makes. Its position follows those of
// all commands that were applied.
func (s *State) afterLastEntry() *Outcome { return &Outcome{Fence: core.NewFence(s.applied+1, 0) - 1} }

// Event is a line for `hb events`: Kind is one of hb-events(1), Subject a task's
// ID or a member's name.
type Event subject.Event

// Fault is the verdict as an error, nil for yes.
func (o *Outcome) Fault() *core.Fault { return o.Verdict.Fault() }

func refuse(code core.Code, format string, args ...any) *wire.Verdict {
	return &wire.Verdict{Code: uint32(code), Message: fmt.Sprintf(format, args...)}
}
