package node

import (
	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/membership/member"
	"hb/core/node/requests"
)

// This file feeds the node's journal of events, and serves its readers.

// Record is one event for hb events.
type Record = events.Record

// instanceBits is where the instance stands in cursors, and in the tickets of reads.
const instanceBits = events.InstanceBits

// StartOf returns the start of a node that a cursor is of.
func StartOf(cursor uint64) core.Instance { return core.Instance(cursor >> instanceBits) }

// emit records an event of now.
func (n *Node) emit(kind, subject, detail string) {
	n.emitAt(Record{Wall: n.view.Wall(), Kind: kind, Subject: subject, Detail: detail})
}

// emitState records a state that a node learns anew at each start, unless it is the same as
// before the start.
func (n *Node) emitState(rec Record) {
	if !n.events.Repeats(rec) {
		n.emitAt(rec)
	} else if weighty(rec) {
		n.headline(rec)
	}
}

// emitAt records an event and hands it to everybody who follows. What the log
// says happened when its leader wrote it, also when it is read again at a start.
func (n *Node) emitAt(rec Record) {
	rec = n.events.Add(rec)
	if weighty(rec) {
		n.headline(rec)
	}
	for f := range requests.Waiting[*eventFollower](n.clients) {
		n.clients.Stream(f.ID, rec)
	}
}

// beginEvents tells the journal from which snapshot this start goes on.
func (n *Node) beginEvents() {
	if gap, damaged := n.events.Begin(n.ledger.Applied(), n.ledger.Wall(), n.view.Wall()); damaged {
		n.emitAt(gap)
	}
	if n.self.Joined {
		n.skipEvents(0)
	}
}

// skipEvents follows a ledger that comes from a snapshot, whose entries after known have not
// been applied here.
func (n *Node) skipEvents(known uint64) {
	gap, missing := n.events.Resume(n.self.Epoch, n.ledger.Applied(), n.ledger.Wall(), n.view.Wall())
	n.tellActs(known)
	if missing {
		n.emitAt(gap)
	}
}

// isReplayed reports whether a row only repeats what the log said before it knew of this start of
// the node. The log's own event has the true time.
func (n *Node) isReplayed(row member.Row) bool {
	m, known := n.ledger.Member(row.ID)
	if !known || core.Instance(m.Row.Instance) != row.Instance || n.view.IsUp() {
		return false
	}
	return row.Status == core.Alive && m.State == ledger.Up || row.Status == core.Left && m.State != ledger.Up
}

// followEvents answers what is kept and, if asked, goes on.
func (n *Node) followEvents(id uint64, q FollowEvents) {
	if q.FromNow {
		n.clients.Stream(id, Position{Cursor: n.events.Last(), Index: n.ledger.Applied()})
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
func (n *Node) tellActs(after uint64) {
	for _, a := range n.ledger.Acts() {
		ev := ledger.EventOf(a)
		rec := Record{Wall: a.Nanos, Index: a.Index, Kind: ev.Kind, Subject: ev.Subject, Detail: ev.Detail, By: a.By}
		if a.Index > after && !n.events.Has(rec) {
			n.emitAt(rec)
		}
	}
}
