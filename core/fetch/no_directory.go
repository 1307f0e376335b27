package fetch

import "hb/core"

// NoDirectory returns the error for fetching from a task that was submitted without files.
func NoDirectory(task string) *core.Fault {
	return core.Faultf(core.CodeUnheard, "task %s has no directory of its own, so it leaves no files", task).
		WithHint("only tasks submitted with --send or --fetch keep files").
		WithCause(core.CauseOther)
}
