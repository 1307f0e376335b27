package status

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/requests"
)

// FollowEvents asks for the events after the cursor Since. The replies are one
// events.Record each, and then nil. With FromNow, a Position replaces the past events. With
// Follow, new events are sent as they happen, and there is no last reply.
type FollowEvents struct {
	request
	Since   uint64
	FromNow bool
	Follow  bool
}

// A Position marks the present: later events come after Cursor, and later entries of the
// log after Index.
type Position struct{ Cursor, Index uint64 }

func (p *Part) handleFollowEvents(id uint64, q FollowEvents) {
	if q.FromNow {
		p.clients.Stream(id, Position{Cursor: p.events.Last(), Index: p.view.Ledger().Applied()})
	} else {
		for _, rec := range p.events.After(q.Since, p.view.Wall()) {
			p.clients.Stream(id, rec)
		}
	}
	if !q.Follow {
		p.clients.Reply(id, nil)
		return
	}
	p.clients.Wait(&eventFollower{requests.Pending{ID: id}})
}

// An eventFollower is a FollowEvents with Follow. It may stay open for months, so it does
// not make the node follow the log more closely.
type eventFollower struct{ requests.Pending }

func (*eventFollower) Serve() core.Instant { return core.Never }
func (*eventFollower) NeedsLog() bool      { return false }

// Record adds an event to the journal, sends it to all followers, and logs it if it is
// important. An event of the log must carry the time at which the leader wrote its entry,
// even if the entry is applied again after a restart.
func (p *Part) Record(rec events.Record) {
	rec = p.events.Add(rec)
	if isHeadline(rec) {
		p.Headline(rec)
	}
	for f := range requests.Waiting[*eventFollower](p.clients) {
		p.clients.Stream(f.ID, rec)
	}
}

// Emit records an event that happens now.
func (p *Part) Emit(kind, subject, detail string) {
	p.Record(events.Record{Wall: p.view.Wall(), Kind: kind, Subject: subject, Detail: detail})
}

// RecordState is like Record for a state that a node learns again at every start. If the
// state is the same as before the start, it is at most logged.
func (p *Part) RecordState(rec events.Record) {
	if !p.events.Repeats(rec) {
		p.Record(rec)
	} else if isHeadline(rec) {
		p.Headline(rec)
	}
}

// LeaderChanged records and counts a new leader.
func (p *Part) LeaderChanged(leader cluster.Leader) {
	p.RecordState(p.leaderRecord(leader))
	p.counters.leaders++
}

func (p *Part) leaderRecord(leader cluster.Leader) events.Record {
	return events.Record{Wall: p.view.Wall(), Kind: "leader", Subject: p.view.Name(leader.ID), Detail: fmt.Sprintf("term %d", leader.Term)}
}

// Start tells the journal from which snapshot the node starts, and records a gap if stored
// events were lost.
func (p *Part) Start() {
	p.events.Identify(p.view.ID(), p.view.Wall())
	if gap, damaged := p.events.Begin(p.view.Ledger().Applied(), p.view.Ledger().Wall(), p.view.Wall()); damaged {
		p.Record(gap)
	}
	if p.view.Self().Joined {
		p.LedgerReplaced(0)
	}
}

// LedgerReplaced updates the journal for a ledger that comes from a snapshot, whose entries
// after known were not applied here. It records a gap if their events are missing.
func (p *Part) LedgerReplaced(known uint64) {
	gap, missing := p.events.Resume(p.view.Self().Epoch, p.view.Ledger().Applied(), p.view.Ledger().Wall(), p.view.Wall())
	p.recordActs(known)
	if missing {
		p.Record(gap)
	}
}

// recordActs records the administrative actions after an index that the journal lacks. The
// ledger remembers them, so they are known even if their entries were never applied here.
func (p *Part) recordActs(after uint64) {
	for _, a := range p.view.Ledger().Acts() {
		ev := ledger.EventOf(a)
		rec := events.Record{Wall: a.Nanos, Index: a.Index, Kind: ev.Kind, Subject: ev.Subject, Detail: ev.Detail, By: a.By}
		if a.Index > after && !p.events.Has(rec) {
			p.Record(rec)
		}
	}
}

// Snapshotting tells the journal that the log is about to be compacted up to index.
func (p *Part) Snapshotting(index uint64) { p.events.Reached(index, p.view.Ledger().Wall()) }
