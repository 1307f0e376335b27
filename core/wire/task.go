package wire

// Leased reports whether attempts of a task run only with a lease, so that they have surely
// ended, wherever their member is, once that is over: others wait for that.
func (x *Spec) Leased() bool { return x.AttemptKey() != "" || len(x.GetAtMost()) > 0 }

// AttemptKey returns the exclusive key that each attempt of the task holds, or "". The key of hb exec is held
// by the task as a whole instead.
func (x *Spec) AttemptKey() string {
	if x.GetExec() {
		return ""
	}
	return x.GetExclusive()
}

// Drains reports whether the task is a rolling run, which drains each machine for its turn.
func (x *Spec) Drains() bool { return x.GetTurns() != nil && !x.Turns.Undrained }

// Repeatable reports whether a task may run again at any time, even if an attempt has begun.
func (x *Spec) Repeatable() bool { return !x.Leased() && !x.GetOnce() }

// Good reports whether a result is a success. A missing result is not.
func (x *Result) Good() bool {
	return x != nil && x.Exit == 0 && x.Signal == 0 && x.Error == "" && !x.TimedOut && !x.Cancelled && !x.Lost
}
