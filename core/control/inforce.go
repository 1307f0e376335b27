package control

import (
	"cmp"
	"time"

	"hb/core/wire"
)

// showLimitsInForce lowers the grace period and the time limit in out to those of the last attempt
// of t, which is that task or one of its elements.
func showLimitsInForce(out *Task, t *wire.Task) {
	if len(t.Attempts) == 0 {
		return
	}
	last := t.Attempts[len(t.Attempts)-1]
	grace := time.Duration(cmp.Or(last.Result.GetGraceNanos(), last.GraceNanos)).Seconds()
	if grace > 0 && grace < out.Grace {
		out.AskedGrace, out.Grace = cmp.Or(out.AskedGrace, out.Grace), grace
	}
	limit := time.Duration(last.TimeLimitNanos).Seconds()
	if limit > 0 && out.TimeLimit != nil && limit < *out.TimeLimit {
		out.AskedTimeLimit, out.TimeLimit = cmp.Or(out.AskedTimeLimit, *out.TimeLimit), &limit
	}
}
