package follow

import (
	"os"

	"hb/commands/console"
	"hb/core/client"
)

// This file chooses what the standard output gets of a task that has several attempts.

// showsAllAttempts reports whether each attempt's stdout is printed after that of the one before.
func (r *run) showsAllAttempts() bool {
	return r.AllAttempts || !r.LastAttempt && !r.console.IsJSON() && isDisplay(r.console.File)
}

// isDisplay reports whether f is a character device, such as a terminal or /dev/null, or the journal.
// No program reads a result from these.
func isDisplay(f *os.File) bool {
	if f == nil {
		return false
	}
	info, err := f.Stat()
	isDevice := err == nil && info.Mode()&os.ModeCharDevice != 0
	return isDevice || console.IsJournal(f, os.Getenv("JOURNAL_STREAM"))
}

// chooseAttempts sets the options that reduce the standard output to that of one attempt.
func (r *run) chooseAttempts(o *client.FollowOptions) {
	o.SkipEarlier = r.attached && !r.AllAttempts
	switch {
	case r.LastAttempt:
		o.LastAttempt = true
	case r.showsAllAttempts():
	case r.Fold, r.console.IsJSON(): // the printer collects the output, or names the attempt of each piece
	case r.mayRetry:
		o.LastAttempt = true
	default:
		o.Resume = true
	}
}

// ReadsOutput reports whether Run prints all output of a job, so that none of it may be dropped.
func ReadsOutput(c *console.Console) bool { return !c.Quiet && !c.IsJSON() }
