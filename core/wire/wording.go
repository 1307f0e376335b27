package wire

import (
	"strings"

	"hb/core"
)

// Protocols decide by codes. Releases up to 0.6 send only text in some cases, and this file turns that
// text into codes. Those releases also read this version's text in the same way, so the messages must
// keep these words for as long as a cluster may have such a member.

// releasedVerdicts lists what the verdicts of releases up to 0.6 say in place of a cause.
var releasedVerdicts = []struct {
	code  core.Code
	words string
	cause core.Cause
}{
	{core.CodeBadInput, " was forgotten by its cluster", core.CauseForgotten},
	{core.CodeBadInput, " is taken by a living member", core.CauseNameInUse},
	{core.CodeBadInput, " is older than the records that the cluster keeps: it may already have run", core.CauseIDTooOld},
	{core.CodeDenied, "this cluster does not know the token", core.CauseUnknownToken},
}

// releasedCause returns the cause of a verdict that names none, or "".
func releasedCause(v *Verdict) core.Cause {
	for _, r := range releasedVerdicts {
		if core.Code(v.Code) == r.code && strings.Contains(v.Message, r.words) {
			return r.cause
		}
	}
	return ""
}

// SaysNotMember reports whether the node that asked was never let in, or has left.
func (x *Refusal) SaysNotMember() bool {
	return x.GetNotMember() || strings.HasSuffix(x.GetReason(), "this node was never let in, or it has left")
}
