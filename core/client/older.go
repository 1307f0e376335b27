package client

import (
	"errors"
	"strings"

	"hb/core"
	"hb/core/api"
)

// This file is the only place where the client reads the wording of a message. It does so only
// for older nodes, which send no core.Cause: those before hb 0.3 send none at all.

// olderHostList is how nodes before 0.3 refuse a Spec that has both All and On.
const olderHostList = "a task runs on all members, or on one of them, or is an array: choose one"

// asOlder gives a fault other words where a node lacks what its client asks for: then the
// node is of an older version, as until it is started again after an upgrade.
func asOlder(f *core.Fault) error {
	if f.Cause == "" && strings.HasPrefix(f.Message, `there is no task "`) && f.Hint == "hb tasks lists them" {
		return f.WithCause(core.CauseNoSuchTask) // nodes send that cause from hb 0.7 on
	}
	what, lacks := strings.CutPrefix(f.Message, "the local API has no ")
	if !lacks {
		_, what, lacks = strings.Cut(f.Message, "json: unknown field ")
	}
	if f.Message == olderHostList {
		what, lacks = "a list of members to run on", true
	}
	if !lacks {
		return f
	}
	return api.OlderNodeError{Fault: core.Faultf(core.CodeNo, "the node runs an older hb, which does not know %s", what).
		WithHint("hb status shows its version; restart the node to run the installed one")}
}

// IsOlder reports whether a request has failed because the node runs an older hb.
func IsOlder(err error) bool { return errors.As(err, new(api.OlderNodeError)) }

// The causes of a Candidate's Why, which only a rolling run among members of hb 0.1 needs.
const (
	causeNotSelected core.Cause = "not-selected" // the task is not meant for this member
	causeUnreachable core.Cause = "unreachable"  // the member is down, drained or silent
)

// olderTexts maps the messages of nodes before hb 0.3 to causes. A * matches any text.
var olderTexts = []struct {
	pattern string
	cause   core.Cause
}{
	{"no member may run it*", core.CauseNoMember},
	{"it is not the turn of *", core.CauseNotItsTurn},
	{"the step before it has not ended", core.CauseNotItsTurn},
	{"*it is tried again in *", core.CauseBackoff},
	{"not started*", core.CauseNotStarted},
	{"cancelled*", core.CauseCancelled},
	{"*has left no *", core.CauseNoSuchFile},
	{"not *", causeNotSelected},
	{"left", causeNotSelected},
	{"down", causeUnreachable},
	{"drained", causeUnreachable},
	{"does not answer", causeUnreachable},
}

// causeOf returns the cause sent by the node, or looks text up in olderTexts if the node sent
// none. It returns "" if there is no text.
func causeOf(sent core.Cause, text *string) core.Cause {
	if text == nil {
		return ""
	}
	if sent != "" {
		return sent
	}
	for _, row := range olderTexts {
		rest, anyStart := strings.CutPrefix(row.pattern, "*")
		rest, anyEnd := strings.CutSuffix(rest, "*")
		if *text == rest || anyEnd && strings.HasPrefix(*text, rest) || anyStart && strings.Contains(*text, rest) {
			return row.cause
		}
	}
	return core.CauseOther
}

// WaitingCause returns the cause of t.Waiting. For older nodes it is derived from the text.
func WaitingCause(t *api.Task) core.Cause {
	cause := causeOf(t.WaitingCause, t.Waiting)
	switch { // a leader before hb 0.6 calls these other
	case cause != core.CauseOther:
	case KeyHolder(t) != "":
		return core.CauseKey
	case strings.HasPrefix(*t.Waiting, "--at-most "):
		return core.CauseAtMost
	case strings.Contains(*t.Waiting, " has no free slot"), strings.Contains(*t.Waiting, " that may run it are taken"), strings.HasPrefix(*t.Waiting, "needs "):
		return core.CauseNoSlot
	}
	return cause
}

// KeyHolder returns t.KeyHolder. For older nodes it is derived from t.Waiting.
func KeyHolder(t *api.Task) string {
	if t.KeyHolder == "" && t.Waiting != nil {
		if words := strings.Fields(*t.Waiting); len(words) > 3 && words[0] == "task" && words[2] == "holds" {
			return words[1]
		}
	}
	return t.KeyHolder
}

// ReasonCause returns the cause of t.Reason. For older nodes it is derived from the text.
func ReasonCause(t *api.Task) core.Cause { return causeOf(t.ReasonCause, t.Reason) }

// errorCause returns the cause of an ErrNotFound, and "" for any other error.
func errorCause(err error) core.Cause {
	if f, ok := errors.AsType[*core.Fault](err); ok && f.Code == core.CodeUnheard {
		return causeOf(f.Cause, &f.Message)
	}
	return ""
}

// Remedy returns u.Remedy. For older nodes it is derived from u.Why.
func Remedy(u api.Unable) string {
	if missing, ok := strings.CutPrefix(u.Why, "has no user "); ok && u.Remedy == "" {
		_, u.Remedy, _ = strings.Cut(missing, ": ")
	}
	return u.Remedy
}

// CountsUnstarted reports whether the reason of a task counts the elements that never started. It
// does not while some member is older than hb 0.6.
func CountsUnstarted(t *api.Task) bool {
	return t.Reason != nil && strings.Contains(*t.Reason, " never started")
}
