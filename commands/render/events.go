package render

import (
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
)

// EventDetail returns the detail of an event, with the user who caused it.
func EventDetail(e *api.Event) string {
	detail := e.Detail // scripts may match it, so only people get other words
	switch address, first := strings.CutPrefix(detail, "instance 1 at "); {
	case e.Kind == "agreed-up" && first:
		detail = "first start, at " + address
	case e.Kind == "member-alive" && detail == "first heard of":
		detail = "discovered"
	case e.Kind == "value-set" && detail == "1 bytes":
		detail = "1 byte"
	}
	return ledger.WithAsker(e.Kind, detail, Text(e.By))
}

// MemberEventKinds returns the kinds of events that are about members.
func MemberEventKinds() []string {
	return []string{"member-alive", "member-suspect", "member-dead", "member-left", "member-unreachable", "agreed-up", "agreed-down", ledger.Drained, ledger.Resumed,
		directory.LinkDown, directory.LinkUp, directory.MemberImpaired, directory.MemberWorking}
}

// StoredEventKinds returns the kinds of events that a node keeps on disk: all but those of tasks
// and values.
func StoredEventKinds() []string {
	return append(MemberEventKinds(), "leader", "voters", ledger.VoteMoved, ledger.AddressMoved, "health", locktable.EventAcquired, locktable.EventReleased, locktable.EventLost, locktable.EventBlocked,
		ledger.ScheduleFailed, ledger.ScheduleOverdue, ledger.ScheduleRecovered, ledger.ScheduleRemoved, ledger.Administered, "gap")
}

// ClusterEventKinds returns the kinds of events that hb top shows.
func ClusterEventKinds() []string {
	return append(StoredEventKinds(), "schedule-fired", "schedule-skipped")
}

// Minor reports whether an event says only what other events say, too: what one node thinks of a
// member, or that the cluster is degraded.
func Minor(e *api.Event) bool {
	return slices.Contains([]string{"member-alive", "member-suspect", "member-dead", "member-left"}, e.Kind) || e.Kind == "health" && e.Detail == "degraded"
}

// Brief shortens events that are sorted by time. It leaves out minor ones, except where they end
// a time without a quorum or without a member, and folds bursts.
func Brief(events []api.Event) (kept []api.Event) {
	stopped, unreachable := false, map[string]bool{}
	for _, e := range events {
		keep := !Minor(&e)
		switch e.Kind {
		case "health":
			stops := e.Detail == "no-quorum" || e.Detail == "isolated"
			keep, stopped = stops || stopped, stops
		case "member-unreachable":
			unreachable[e.Subject] = true
		case "member-alive", "agreed-up", "agreed-down":
			keep = keep || unreachable[e.Subject]
			delete(unreachable, e.Subject)
		}
		if keep {
			kept = append(kept, e)
		}
	}
	return FoldEvents(kept)
}
