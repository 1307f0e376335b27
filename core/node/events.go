package node

import (
	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/membership/member"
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
	n.emitAt(Record{Wall: n.wall(), Kind: kind, Subject: subject, Detail: detail})
}

// emitState records a state that a node learns anew at each start, unless it is the same as
// before the start.
func (n *Node) emitState(rec Record) {
	if !n.clients.events.Repeats(rec) {
		n.emitAt(rec)
	} else if weighty(rec) {
		n.headline(rec)
	}
}

// emitAt records an event and hands it to everybody who follows. What the log
// says happened when its leader wrote it, also when it is read again at a start.
func (n *Node) emitAt(rec Record) {
	rec = n.clients.events.Add(rec)
	if weighty(rec) {
		n.headline(rec)
	}
	for f := range waitersOf[*eventFollower](n) {
		n.reply(f.id, rec, false)
	}
}

// beginEvents tells the journal from which snapshot this start goes on.
func (n *Node) beginEvents() {
	if gap, damaged := n.clients.events.Begin(n.ledger.Applied(), n.ledger.Wall(), n.wall()); damaged {
		n.emitAt(gap)
	}
	if n.self.joined {
		n.skipEvents(0)
	}
}

// skipEvents follows a ledger that comes from a snapshot, whose entries after known have not
// been applied here.
func (n *Node) skipEvents(known uint64) {
	gap, missing := n.clients.events.Resume(n.self.epoch, n.ledger.Applied(), n.ledger.Wall(), n.wall())
	n.tellActs(known)
	if missing {
		n.emitAt(gap)
	}
}

// isReplayed reports whether a row only repeats what the log said before it knew of this start of
// the node. The log's own event has the true time.
func (n *Node) isReplayed(row member.Row) bool {
	m, known := n.ledger.Member(row.ID)
	if !known || core.Instance(m.Row.Instance) != row.Instance || n.memberHere() {
		return false
	}
	return row.Status == core.Alive && m.State == ledger.Up || row.Status == core.Left && m.State != ledger.Up
}

// followEvents answers what is kept and, if asked, goes on.
func (n *Node) followEvents(id uint64, q FollowEvents) {
	if q.FromNow {
		n.reply(id, Position{Cursor: n.clients.events.Last(), Index: n.ledger.Applied()}, false)
	} else {
		for _, rec := range n.clients.events.After(q.Since, n.wall()) {
			n.reply(id, rec, false)
		}
	}
	if !q.Follow {
		n.reply(id, nil, true)
		return
	}
	n.wait(&eventFollower{pending{id}})
}

// eventFollower is one client that is told of events as they happen, maybe for months:
// it has no member follow the log more closely than it does anyway.
type eventFollower struct{ pending }

func (*eventFollower) serve(*Node) core.Instant { return core.Never }
func (*eventFollower) follows(*Node) bool       { return false }
