package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"hb/commands/render"
	"hb/core"
)

// Exit is an error that sets the exit code and prints nothing.
type Exit int

// Error is never shown.
func (e Exit) Error() string { return fmt.Sprintf("exit %d", int(e)) }

// Report prints err and its hint, and returns its exit code.
func Report(stderr io.Writer, err error, quiet bool) int {
	stderr = ForJournal(stderr, os.Getenv("JOURNAL_STREAM"))
	var code Exit
	var fault *core.Fault
	switch {
	case err == nil:
		return 0
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, ErrUnread):
		return 128 + int(syscall.SIGPIPE)
	case errors.As(err, &fault):
	case errors.Is(err, context.Canceled):
		return 128 + int(syscall.SIGINT)
	default:
		fault = core.Faultf(core.CodeInternal, "%v", err)
	}
	// The words of a call that is wrong are shown even to -q: nothing was done.
	if !quiet || fault.Code == core.CodeUsage {
		fmt.Fprintf(stderr, "hb: %s\n", render.Safe(fault.Message))
		if fault.Hint != "" {
			fmt.Fprintln(stderr, render.Hint(fault.Hint))
		}
	}
	return int(fault.Code)
}

// checkedWriter is the writer that Checked returns.
type checkedWriter struct{ w io.Writer }

// Write implements io.Writer.
func (c checkedWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	if errors.Is(err, syscall.EPIPE) {
		return n, ErrUnread
	}
	if err != nil {
		var path *os.PathError
		if errors.As(err, &path) {
			err = path.Err
		}
		return n, core.Faultf(core.CodeIO, "cannot write the output: %v", err)
	}
	return n, nil
}

// ErrUnread means that the reader of the output has gone.
var ErrUnread = errors.New("nobody reads any more")

// Checked returns a writer whose errors are faults with CodeIO, or ErrUnread for a broken pipe.
func Checked(w io.Writer) io.Writer { return checkedWriter{w} }

// EndsCommand reports whether an error is no fault of one argument or record, so that a command need not
// try the others. That is true of signals, and of a node or cluster that does not answer.
func EndsCommand(err error) bool {
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok {
		return err != nil
	}
	return slices.Contains([]core.Code{core.CodeNoNode, core.CodeNoQuorum, core.CodeTimeout}, fault.Code)
}
