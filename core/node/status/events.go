package status

import (
	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/node/requests"
)

// This file feeds the node's journal of events, and serves its readers.

// Emit records an event of now.
func (n *Part) Emit(kind, subject, detail string) {
	n.Record(events.Record{Wall: n.view.Wall(), Kind: kind, Subject: subject, Detail: detail})
}

// RecordState records a state that a node learns anew at each start, unless it is the same as
// before the start.
func (n *Part) RecordState(rec events.Record) {
	if !n.events.Repeats(rec) {
		n.Record(rec)
	} else if weighty(rec) {
		n.Headline(rec)
	}
}

// Record records an event and hands it to everybody who follows. What the log
// says happened when its leader wrote it, also when it is read again at a start.
func (n *Part) Record(rec events.Record) {
	rec = n.events.Add(rec)
	if weighty(rec) {
		n.Headline(rec)
	}
	for f := range requests.Waiting[*eventFollower](n.clients) {
		n.clients.Stream(f.ID, rec)
	}
}

// Start tells the journal from which snapshot this start goes on.
func (n *Part) Start() {
	if gap, damaged := n.events.Begin(n.view.Ledger().Applied(), n.view.Ledger().Wall(), n.view.Wall()); damaged {
		n.Record(gap)
	}
	if n.view.Self().Joined {
		n.LedgerReplaced(0)
	}
}

// LedgerReplaced follows a ledger that comes from a snapshot, whose entries after known have not
// been applied here.
func (n *Part) LedgerReplaced(known uint64) {
	gap, missing := n.events.Resume(n.view.Self().Epoch, n.view.Ledger().Applied(), n.view.Ledger().Wall(), n.view.Wall())
	n.tellActs(known)
	if missing {
		n.Record(gap)
	}
}

// followEvents answers what is kept and, if asked, goes on.
func (n *Part) followEvents(id uint64, q FollowEvents) {
	if q.FromNow {
		n.clients.Stream(id, Position{Cursor: n.events.Last(), Index: n.view.Ledger().Applied()})
	} else {
		for _, rec := range n.events.After(q.Since, n.view.Wall()) {
			n.clients.Stream(id, rec)
		}
	}
	if !q.Follow {
		n.clients.Reply(id, nil)
		return
	}
	n.clients.Wait(&eventFollower{requests.Pending{ID: id}})
}

// eventFollower is one client that is told of events as they happen, maybe for months:
// it has no member follow the log more closely than it does anyway.
type eventFollower struct{ requests.Pending }

func (*eventFollower) Serve() core.Instant { return core.Never }
func (*eventFollower) NeedsLog() bool      { return false }

// tellActs tells, as events, what was done to the cluster after an entry, where the log's
// entries themselves have not been applied here.
func (n *Part) tellActs(after uint64) {
	for _, a := range n.view.Ledger().Acts() {
		ev := ledger.EventOf(a)
		rec := events.Record{Wall: a.Nanos, Index: a.Index, Kind: ev.Kind, Subject: ev.Subject, Detail: ev.Detail, By: a.By}
		if a.Index > after && !n.events.Has(rec) {
			n.Record(rec)
		}
	}
}

// FollowEvents is answered by Records after a cursor, then by an empty
// Last; with Follow it does not end. FromNow skips what was before, and is
// answered by a Position first.
type FollowEvents struct {
	request
	Since   uint64
	FromNow bool
	Follow  bool
}

// Position is where the events of now begin: behind a cursor, and behind an entry
// of the log.
type Position struct{ Cursor, Index uint64 }
