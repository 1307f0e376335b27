package core

import (
	"context"
	"fmt"
)

// Code is an exit status of the command line and, at the same time, the class
// of an error anywhere in hb (sysexits.h where it has a word for it).
type Code int

// The codes a fault may carry. No code means "unknown" and exits 0. What stands beside
// each is also what hb(1) says of it.
const (
	CodeNo        Code = 1   // no, or nothing matches
	CodeUsage     Code = 64  // wrong usage: an unknown command or flag, or a wrong value
	CodeBadInput  Code = 65  // the input contradicts what exists, or is too large
	CodeUnheard   Code = 66  // no such member, task, schedule or value
	CodeNoNode    Code = 69  // no node answers on the socket
	CodeInternal  Code = 70  // an internal error of hb
	CodeIO        Code = 74  // this machine cannot read, write or print something
	CodeBusy      Code = 75  // busy: try again later
	CodeDenied    Code = 77  // permission denied
	CodeConfig    Code = 78  // the configuration is wrong
	CodeNoQuorum  Code = 106 // no leader, or no quorum that confirms it
	CodeTimeout   Code = 124 // timeout: of a task, of what the command waited for, or of the node's answer
	CodeTaskLost  Code = 125 // from commands that run or wait for a task: hb failed, gave up, lost contact or does not know the result
	CodeNotExec   Code = 126 // the task's command cannot be executed
	CodeNotFound  Code = 127 // the task's command is not found
	CodeCancelled Code = 143 // the task was cancelled
)

// Fault is an error with the exit code it deserves and, perhaps, what to do
// about it. Its message is one line and needs no prefix.
type Fault struct {
	Code    Code
	Message string
	Hint    string
	Cause   Cause // set only where Code does not tell a program enough
}

// Error gives the message without the hint.
func (f *Fault) Error() string { return f.Message }

// Faultf makes a fault without a hint.
func Faultf(code Code, format string, args ...any) *Fault {
	return &Fault{Code: code, Message: fmt.Sprintf(format, args...)}
}

// WithHint adds what to do about it. A semicolon and a space separate remedies; see [Clauses].
func (f *Fault) WithHint(format string, args ...any) *Fault {
	f.Hint = fmt.Sprintf(format, args...)
	return f
}

// WithCause sets the cause.
func (f *Fault) WithCause(cause Cause) *Fault {
	f.Cause = cause
	return f
}

// CodeError is a Code as the target of errors.Is: it matches every Fault with that code.
type CodeError Code

// Error names the code.
func (c CodeError) Error() string { return fmt.Sprintf("hb error with exit code %d", int(c)) }

// Is reports whether target is f's CodeError or CauseError. Like the timeouts of package net, a
// timeout also matches context.DeadlineExceeded.
func (f *Fault) Is(target error) bool {
	if target == context.DeadlineExceeded {
		target = CodeError(CodeTimeout)
	}
	return f != nil && (target == CodeError(f.Code) || target == CauseError(f.Cause))
}
