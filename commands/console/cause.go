package console

import "hb/core"

// CauseNotFound marks a fault that says that something does not exist, although its code is not
// core.CodeUnheard. Commands that pass on a task's exit code have only one code for their own faults.
const CauseNotFound core.Cause = "not-found"
