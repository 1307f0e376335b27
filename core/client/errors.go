package client

import (
	"errors"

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
	ErrBadInput = core.CodeError(core.CodeBadInput) // the data is too large, or conflicts with what is stored
)

// IsTemporary reports whether err may pass by itself: it is ErrNoNode, ErrNoQuorum or ErrBusy.
func IsTemporary(err error) bool {
	return errors.Is(err, ErrNoNode) || errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrBusy)
}
