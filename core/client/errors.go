package client

import (
	"errors"
	"fmt"

	"hb/core"
)

// Error is the type of the errors that the client and the node report. Its Code is the exit
// code that the command line gives for it.
type Error = core.Fault

// The kinds of an [Error], for errors.Is.
const (
	ErrNoNode   = core.CodeError(core.CodeNoNode)   // no node answers on this machine
	ErrNoQuorum = core.CodeError(core.CodeNoQuorum) // the node reaches no majority of the voters
	ErrTimeout  = core.CodeError(core.CodeTimeout)  // the context's deadline has passed
	ErrBusy     = core.CodeError(core.CodeBusy)     // there is no room now; try again later
	ErrDenied   = core.CodeError(core.CodeDenied)   // this user may not do that
	ErrNotFound = core.CodeError(core.CodeUnheard)  // there is no such task, member or schedule
	ErrInvalid  = core.CodeError(core.CodeUsage)    // the request makes no sense
	ErrBadInput = core.CodeError(core.CodeBadInput) // the data is too large, or contradicts what is stored

	ErrConflict = core.CauseError(core.CauseConflict) // a condition does not hold, such as IfAbsent or IfIndex
	// ErrUnknownOutcome accompanies another kind if a command or a task may or may not have been stored.
	ErrUnknownOutcome = core.CauseError(core.CauseUnknownOutcome)
)

// A GapError reports that a node has deleted entries of the log that a reader has not seen,
// and keeps only their result. The reader may go on at Next.
type GapError struct {
	From, Next uint64 // the first entry that is gone, and the first that is not
}

// Error names the entries that are gone.
func (e *GapError) Error() string {
	return fmt.Sprintf("the node has deleted entries %d to %d of the log", e.From, e.Next-1)
}

// IsTemporary reports whether err may pass by itself: it is ErrNoNode, ErrNoQuorum or ErrBusy.
// A replica's command with an unknown outcome is not, because it must not simply be repeated.
func IsTemporary(err error) bool {
	if errors.As(err, new(unsettled)) {
		return false
	}
	return errors.Is(err, ErrNoNode) || errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrBusy)
}
