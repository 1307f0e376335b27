package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
	"hb/core/text/hostlist"
)

const (
	// headlineDelay is how long the first event waits for others to share its line.
	headlineDelay = time.Second
	// headlineInterval is the shortest time between two batches of lines, as when a rack
	// fails or many machines are switched on.
	headlineInterval = 5 * time.Second
)

// headlines holds the events that wait to be written to the node's own log, which is the
// system's journal. They are those that an operator on call reads first, worded as in hb
// events. Similar events share a line, because every node of a large cluster logs them.
type headlines struct {
	waiting []events.Record
	due     core.Instant // when to log them, or Never if none waits
	flushed core.Instant // when the last batch was logged
	begun   bool         // the ledger has listed this instance of the node as up
}

// Headline queues an event to be logged soon. It drops the events of entries that precede
// this instance of the node, because they were logged when they happened.
func (p *Part) Headline(rec events.Record) {
	h := &p.headlines
	if h.begun = h.begun || p.view.IsUp(); rec.Index != 0 && !h.begun {
		return
	}
	rec.Detail = ledger.WithAsker(rec.Kind, rec.Detail, rec.By)
	if h.waiting = append(h.waiting, rec); len(h.waiting) == 1 {
		h.due = max(p.view.Now().Add(headlineDelay), h.flushed.Add(headlineInterval))
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant { return p.headlines.due }

// Advance watches the commits, and logs the waiting events if they are due.
func (p *Part) Advance() {
	p.watchCommits()
	if p.view.Now() >= p.headlines.due {
		p.Flush()
	}
}

// Flush logs the waiting events now. Events of the same kind and detail share a line, and
// the lines are in the order of their first events.
func (p *Part) Flush() {
	waiting := p.headlines.waiting
	slices.SortStableFunc(waiting, func(a, b events.Record) int { return cmp.Compare(a.Wall, b.Wall) }) // events of the log may arrive late
	p.headlines.waiting, p.headlines.due, p.headlines.flushed = nil, core.Never, p.view.Now()
	for len(waiting) > 0 {
		first := waiting[0]
		var names []string
		returned := false // members that were down in turn must not look as if they were down together
		waiting = slices.DeleteFunc(waiting, func(rec events.Record) bool {
			returned = returned || first.Kind == "agreed-down" && rec.Kind == "agreed-up" && slices.Contains(names, rec.Subject)
			returned = returned || first.Kind == "agreed-up" && rec.Kind == "agreed-down"
			same := !returned && rec.Kind == first.Kind && sharedDetail(rec) == sharedDetail(first)
			if same {
				names = append(names, rec.Subject)
			}
			return same
		})
		slices.Sort(names)
		names = slices.Compact(names)
		p.out.Log(isFailure(first), headlineText(first, names))
	}
}

// headlineText returns the line for events like rec, one for each of the names. People search the
// journal for the kind, the name and the detail, so an explanation comes after those.
func headlineText(rec events.Record, names []string) string {
	detail := rec.Detail
	if len(names) > 1 {
		detail = sharedDetail(rec)
	}
	text := rec.Kind + " " + hostlist.Some(names)
	switch {
	case rec.Kind == directory.LinkDown || rec.Kind == directory.LinkUp:
		text = rec.Kind // the detail names both ends, and either may be at fault
	case rec.Kind == ledger.Administered && len(names) > 1:
		text = rec.Kind + " changes to " + hostlist.Some(names)
	case rec.Kind == "agreed-up" && strings.HasPrefix(detail, "instance "):
		detail += " (the member is up, and the number counts the starts of its node)"
	case rec.Kind == "agreed-down" && detail == ledger.Restart:
		detail += " (planned, and running tasks go on)"
	}
	if detail == "" {
		return text
	}
	return text + ": " + detail
}

// isHeadline reports whether an event is important enough to be logged. Events of tasks and
// values are not, and neither are those that the list of problems covers.
func isHeadline(rec events.Record) bool {
	return slices.Contains([]string{"agreed-up", "agreed-down", "leader", locktable.EventAcquired, locktable.EventReleased, locktable.EventLost}, rec.Kind) || ledger.IsDeed(rec.Kind, rec.By)
}

// sharedDetail returns the detail that events must have in common to share a line. That of
// agreed-up is ignored, because it says where each member is.
func sharedDetail(rec events.Record) string {
	if rec.Kind == "agreed-up" {
		return ""
	}
	return rec.Detail
}

// isFailure reports whether an event is a failure, as opposed to a requested change.
func isFailure(rec events.Record) bool {
	return rec.Kind == locktable.EventLost || rec.Kind == "agreed-down" && slices.Contains([]string{ledger.Crash, ledger.Unsteady, ledger.Overdue, ledger.Unreachable}, rec.Detail)
}
