package tasks

import "hb/core/wire"

// A CutOutput says that the rest of an attempt's output was given up before its machine had
// reported the end.
type CutOutput struct{ Attempt uint32 }

// abandon gives up the rest of the current attempt's output, and tells the client so.
func (r *outputReader) abandon(a *wire.Attempt) {
	r.part.clients.Stream(r.ID, CutOutput{a.N})
	r.attempt++
	r.offset = 0
}

// expectsMore reports whether the current attempt, which is closed, is known to have output, so that its spool
// must report an end. An attempt that has printed nothing has no spool.
func (r *outputReader) expectsMore(t *wire.Task) bool {
	return r.offset > 0 || t.Attempts[r.attempt].Result.GetTruncated()
}
