package client

import (
	"errors"
	"strings"

	"hb/core"
	"hb/core/api"
)

// olderHostList is how nodes before 0.3 refuse a Spec that has both All and On.
const olderHostList = "a task runs on all members, or on one of them, or is an array: choose one"

// asOlder gives a fault other words where a node lacks what its client asks for: then the
// node is of an older version, as until it is started again after an upgrade.
func asOlder(f *core.Fault) error {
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

// Reason classifies the text with which a node explains a task or a candidate.
type Reason int

// The reasons that a program may act on.
const (
	ReasonOther       Reason = iota
	ReasonNoMember           // Task.Waiting: no member may run it, even with a free slot
	ReasonNotItsTurn         // Task.Waiting: an earlier member or step of a rolling run is not done
	ReasonNotStarted         // Task.Reason: too many other elements had failed
	ReasonCancelled          // Task.Reason: a user has cancelled it
	ReasonNotSelected        // Candidate.Why: the task is not meant for this member
	ReasonUnreachable        // Candidate.Why: the member is down, drained or silent
)

// reasonTexts is the only place where the client depends on the wording of reasons. Released
// nodes send them, and the log stores them, as text alone. A text that ends in * is a prefix.
var reasonTexts = []struct {
	text   string
	reason Reason
}{
	{"no member may run it*", ReasonNoMember},
	{"it is not the turn of *", ReasonNotItsTurn},
	{"the step before it has not ended", ReasonNotItsTurn},
	{"not started*", ReasonNotStarted},
	{"cancelled*", ReasonCancelled},
	{"not *", ReasonNotSelected},
	{"left", ReasonNotSelected},
	{"down", ReasonUnreachable},
	{"drained", ReasonUnreachable},
	{"does not answer", ReasonUnreachable},
}

// Classify returns the Reason of a text.
func Classify(text string) Reason {
	for _, row := range reasonTexts {
		if prefix, ok := strings.CutSuffix(row.text, "*"); text == row.text || ok && strings.HasPrefix(text, prefix) {
			return row.reason
		}
	}
	return ReasonOther
}

// withoutDelay removes the time until the next attempt, which changes, from a reason.
func withoutDelay(reason string) string {
	reason, _, _ = strings.Cut(reason, " again in ")
	return reason
}
