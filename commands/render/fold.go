package render

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hb/core/api"
	"hb/core/text/hostlist"
)

const (
	// burstPause is how long after one event another of its kind belongs to the same burst.
	burstPause = 10 * time.Second
	// burstLeast is how many events are told as one: of fewer each has its reason.
	burstLeast = 4
)

// FoldEvents merges events of one kind about many members at about the same time, so that a
// failing rack does not push everything else off the screen.
func FoldEvents(events []api.Event) (folded []api.Event) {
	var bursts [][]api.Event
	latest := map[string]int{} // by kind, a burst
	for _, e := range events {
		i, is := latest[e.Kind]
		if !is || e.Time.Sub(bursts[i][len(bursts[i])-1].Time) > burstPause {
			i = len(bursts)
			bursts, latest[e.Kind] = append(bursts, nil), i
		}
		bursts[i] = append(bursts[i], e)
	}
	for _, burst := range bursts {
		var names []string
		for _, e := range burst {
			names = append(names, e.Subject)
		}
		slices.Sort(names)
		names = slices.Compact(names)
		if len(names) < burstLeast || !slices.Contains(MemberEventKinds(), burst[0].Kind) {
			folded = append(folded, burst...)
			continue
		}
		e := burst[len(burst)-1]
		e.Subject, e.Detail = Plural(len(names), "member"), hostlist.Few(names)+commonReason(burst)
		e.By = nil // of one of them
		folded = append(folded, e)
	}
	order := map[string]int{} // by cursor: events of one log entry have the same time
	for i, e := range events {
		order[e.Cursor] = i
	}
	slices.SortStableFunc(folded, func(a, b api.Event) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(order[a.Cursor], order[b.Cursor]))
	})
	return folded
}

// commonReason returns the reason that all events share, or "".
func commonReason(events []api.Event) string {
	reason := reasonOf(events[0])
	for _, e := range events {
		if reasonOf(e) != reason || reason == "" {
			return ""
		}
	}
	return ": " + reason
}

// reasonOf returns an event's detail without the name of its reporter.
func reasonOf(e api.Event) string {
	if _, reason, found := strings.Cut(e.Detail, ": "); found {
		return reason
	}
	return e.Detail
}
