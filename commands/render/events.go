package render

import (
	"hb/core/api"
	"hb/core/ledger"
)

// EventDetail returns the detail of an event, with the user who caused it.
func EventDetail(e *api.Event) string {
	if e.By == nil {
		return e.Detail
	}
	return ledger.WithAsker(e.Kind, e.Detail, *e.By)
}

// MemberEventKinds returns the kinds of events that are about members.
func MemberEventKinds() []string {
	return []string{"member-alive", "member-suspect", "member-dead", "member-left", "member-unreachable", "agreed-up", "agreed-down", ledger.Drained, ledger.Resumed,
		ledger.LinkDown, ledger.LinkUp, ledger.MemberImpaired, ledger.MemberWorking}
}

// ClusterEventKinds returns the kinds of events that overviews show: all but those of single
// tasks.
func ClusterEventKinds() []string {
	return append(MemberEventKinds(), "leader", "voters", "gap", "schedule-fired", "schedule-skipped", ledger.Administered, "health")
}
