package status

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/text/hostlist"
)

// This file is what this node's log, which is the system's journal, says of the cluster: the
// events that somebody on call reads first, in the words of hb events. Many of one kind share a
// line, for each node of a large cluster logs them.

const (
	// headlinePause is how long the first events are gathered for a line, and headlineEvery
	// how long those that follow are: of a rack that fails, or machines that are switched on.
	headlinePause = time.Second
	headlineEvery = 5 * time.Second
)

// headlines are the events that wait to be logged.
type headlines struct {
	waiting []events.Record
	due     core.Instant // Never: none waits
	told    core.Instant // when some were logged last
	begun   bool         // the cluster's log knows of this start of the node
}

// weighty reports whether an event is one to log: not those of tasks and values, nor what only
// this node believes of a member.
func weighty(rec events.Record) bool {
	return slices.Contains([]string{"agreed-up", "agreed-down", "leader", ledger.LinkDown, ledger.LinkUp, ledger.MemberImpaired, ledger.MemberWorking}, rec.Kind) ||
		slices.Contains([]string{ledger.LockAcquired, ledger.LockReleased, ledger.LockLost, ledger.LockBlocked}, rec.Kind) || ledger.IsDeed(rec.Kind, rec.By)
}

// Headline has an event logged soon. What the cluster's log says before it knows of this start
// of the node happened earlier: it stands in the journals of that time.
func (n *Part) Headline(rec events.Record) {
	h := &n.headlines
	if h.begun = h.begun || n.view.IsUp(); rec.Index != 0 && !h.begun {
		return
	}
	rec.Detail = ledger.WithAsker(rec.Kind, rec.Detail, rec.By)
	if h.waiting = append(h.waiting, rec); len(h.waiting) == 1 {
		h.due = max(n.view.Now().Add(headlinePause), h.told.Add(headlineEvery))
	}
}

// Advance logs what waits, if it is time to.
func (n *Part) Advance() {
	if n.view.Now() >= n.headlines.due {
		n.Flush()
	}
}

// Flush logs what waits: a line for all that happened alike, in the order in which
// it began.
func (n *Part) Flush() {
	waiting := n.headlines.waiting
	slices.SortStableFunc(waiting, func(a, b events.Record) int { return cmp.Compare(a.Wall, b.Wall) }) // some come late from the log
	n.headlines.waiting, n.headlines.due, n.headlines.told = nil, core.Never, n.view.Now()
	for len(waiting) > 0 {
		first := waiting[0]
		var names []string
		waiting = slices.DeleteFunc(waiting, func(rec events.Record) bool {
			alike := rec.Kind == first.Kind && inCommon(rec) == inCommon(first)
			if alike {
				names = append(names, rec.Subject)
			}
			return alike
		})
		slices.Sort(names)
		names = slices.Compact(names)
		detail := first.Detail
		if len(names) > 1 {
			detail = inCommon(first)
		}
		text := first.Kind + " " + hostlist.Some(names)
		if detail != "" {
			text += ": " + detail
		}
		n.out.Log(alarming(first), text)
	}
}

// inCommon is the part of an event's detail that the others in its line must have, too. Where
// a member is up is its own.
func inCommon(rec events.Record) string {
	if rec.Kind == "agreed-up" {
		return ""
	}
	return rec.Detail
}

// alarming reports whether an event is a failure, and nobody's wish.
func alarming(rec events.Record) bool {
	return rec.Kind == "member-unreachable" || rec.Kind == ledger.LinkDown || rec.Kind == ledger.MemberImpaired || rec.Kind == ledger.LockLost || rec.Kind == ledger.LockBlocked ||
		rec.Kind == "agreed-down" && slices.Contains([]string{ledger.Crash, ledger.Unsteady, ledger.Overdue, ledger.Unreachable}, rec.Detail)
}
