package replog

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// disk follows what was handed to the write-ahead log and is not there yet.
type disk struct {
	seq     uint64
	pending []pending // in order of their seq
	wrote   *raftpb.HardState

	since core.Instant  // when the disk last finished an append, or ceased to be idle
	took  time.Duration // how long its last sync took
	probe diskProbe     // since then

	// installing is the index of a snapshot that replaces the log and is not
	// saved yet; until then nothing is appended behind it.
	installing uint64
	blocked    []pending

	// made is a snapshot of our own ledger on its way to the disk; asked is the
	// index at which one was asked for, 0 when none is on its way. grown counts
	// the bytes applied since the last one, grownAsked those it will cover.
	made              *raftpb.Snapshot
	madeBody          Body
	asked             uint64
	grown, grownAsked int
}

// pending is one append, and what it promises: replies leave once it, and all
// before it, are durable.
type pending struct {
	seq     uint64
	vote    bool   // it has a new vote
	first   uint64 // the index of its first entry, or 0
	records []*wire.Record
	replies []*raftpb.Message
}

// writesVote reports whether a vote is on its way to the disk.
func (d *disk) writesVote() bool {
	return slices.ContainsFunc(d.pending, func(p pending) bool { return p.vote })
}

// Stored reports whether the log up to index is applied, and on this member's own disk.
func (l *Log) Stored(index uint64) bool {
	return index <= l.state.applied && l.disk.installing == 0 &&
		!slices.ContainsFunc(l.disk.pending, func(p pending) bool { return 0 < p.first && p.first <= index })
}

// write hands entries, and the hard state if it says more than what the disk
// has, to the write-ahead log. A commit index alone does not make a write: it
// rides on the next one, or on a tick. It must not ride later than on the next
// entry: a change of the voters counts once it is known to be committed, and
// whoever holds an entry that was proposed under the new voters must find them
// again after a restart.
func (l *Log) write(entries []*raftpb.Entry, replies []*raftpb.Message) {
	l.tail.append(entries)
	p := pending{replies: replies, vote: l.state.hard.GetVote() != 0 && promises(l.state.hard, l.disk.wrote)}
	for _, e := range entries {
		p.first = cmp.Or(p.first, e.GetIndex())
		p.records = append(p.records, &wire.Record{Body: &wire.Record_Entry{Entry: marshal(e)}})
	}
	if len(entries) > 0 || promises(l.state.hard, l.disk.wrote) {
		p.records = append(p.records, l.hardRecord()...)
	}
	switch {
	case len(p.records) == 0 && len(replies) == 0:
	case l.disk.installing != 0:
		l.disk.blocked = append(l.disk.blocked, p)
	case len(p.records) > 0:
		l.issue(p)
	case len(l.disk.pending) > 0:
		last := &l.disk.pending[len(l.disk.pending)-1]
		last.replies = append(last.replies[:len(last.replies):len(last.replies)], replies...)
	default:
		l.deliver(replies)
	}
}

// promises says whether a hard state says more than how far is committed.
func promises(now, before *raftpb.HardState) bool {
	return now.GetTerm() != before.GetTerm() || now.GetVote() != before.GetVote()
}

func (l *Log) hardRecord() []*wire.Record {
	if !l.unwritten() {
		return nil
	}
	l.disk.wrote = l.state.hard
	return []*wire.Record{{Body: &wire.Record_HardState{HardState: marshal(l.state.hard)}}}
}

// unwritten says that the disk has not been given the hard state as it is.
func (l *Log) unwritten() bool {
	h, wrote := l.state.hard, l.disk.wrote
	return wrote == nil || promises(h, wrote) || h.GetCommit() != wrote.GetCommit()
}

func (l *Log) issue(p pending) {
	if !l.Unsynced() {
		l.disk.since = l.now
	}
	l.disk.seq++
	p.seq = l.disk.seq
	l.emit(Append{Seq: p.seq, Records: p.records})
	p.records = nil
	l.disk.pending = append(l.disk.pending, p)
}

// flushCommit persists a commit index that no other write has included. To avoid delaying an
// entry or a vote, it does nothing until the disk has been idle for transferSyncs sync times.
func (l *Log) flushCommit() {
	if len(l.disk.pending) > 0 || l.disk.installing != 0 || l.Term() == 0 || l.now.Sub(l.disk.since) < transferSyncs*min(l.disk.took, slowestSync) {
		return
	}
	if records := l.hardRecord(); len(records) > 0 {
		l.issue(pending{records: records})
	}
}

func (l *Log) synced(seq uint64) {
	n := 0
	for n < len(l.disk.pending) && l.disk.pending[n].seq <= seq {
		n++
	}
	done := l.disk.pending[:n:n]
	l.disk.pending = l.disk.pending[n:]
	l.disk.since, l.disk.took, l.disk.probe = l.now, l.now.Sub(l.disk.since), diskProbe{}
	for _, p := range done {
		if e := &l.election; p.vote {
			e.voted, e.voteTime = l.now, max(e.voteTime, l.disk.took)
		}
		l.deliver(p.replies)
	}
}

// deliver lets go what waited for the disk.
func (l *Log) deliver(replies []*raftpb.Message) {
	for _, m := range replies {
		if m.GetTo() != uint64(l.opt.Self) {
			l.send(m)
		} else if l.engine != nil {
			_ = l.engine.Step(m)
		}
	}
}

// install replaces the log by a snapshot that was pulled. Later appends wait until it is saved.
func (l *Log) install(s *raftpb.Snapshot, body Body) {
	at := s.GetMetadata()
	l.commitPulled(position{at.GetTerm(), at.GetIndex()})
	l.tail.reset(s, body)
	l.state.applied, l.state.conf = at.GetIndex(), at.GetConfState()
	l.disk.installing, l.disk.blocked = at.GetIndex(), nil
	l.disk.made, l.disk.madeBody, l.disk.asked, l.disk.grown = nil, nil, 0, 0
	// The log may be written anew under the snapshot: say the hard state again.
	l.disk.wrote = nil
	l.emit(Install{Snapshot: s})
	l.noteConf()
	l.write(nil, nil)
}

func (l *Log) saved(index uint64) {
	if l.disk.installing != 0 && index >= l.disk.installing {
		l.disk.installing = 0
		blocked := l.disk.blocked
		l.disk.blocked = nil
		for _, p := range blocked {
			if len(p.records) > 0 {
				l.issue(p)
				continue
			}
			last := &l.disk.pending[len(l.disk.pending)-1]
			last.replies = append(last.replies, p.replies...)
		}
	}
	if made := l.disk.made; made != nil && made.GetMetadata().GetIndex() <= index {
		at := made.GetMetadata().GetIndex()
		l.tail.snap, l.tail.body = bodiless(made), l.disk.madeBody
		l.disk.grown -= l.disk.grownAsked
		l.disk.made, l.disk.madeBody, l.disk.asked = nil, nil, 0
		l.tail.compact(l.keepFrom(at) - 1)
	}
}

// keepFrom is the first entry to keep once there is a snapshot at an index: a
// tail behind it serves those who are a little late. What somebody still needs who
// is catching up is kept beyond that, up to the size of a snapshot: if the log grows
// by more than that while he pulls one, he would never be level.
func (l *Log) keepFrom(index uint64) uint64 {
	from, bytes, most := index+1, 0, l.opt.Limits.TailBytes
	need := l.needed()
	if need <= index && l.tail.body != nil {
		most += int(l.tail.body.Size())
	}
	for from > l.tail.first() && (from > need || index+1-from < uint64(l.opt.Limits.TailEntries)) {
		if bytes += entryCost(l.tail.entry(from - 1)); bytes > most {
			break
		}
		from--
	}
	return from
}

// trim drops the entries that were kept for somebody who needs them no longer.
func (l *Log) trim() {
	if l.tail.snap != nil && l.disk.asked == 0 && l.disk.installing == 0 {
		l.tail.compact(l.keepFrom(l.SnapshotIndex()) - 1)
	}
}

// Shed reports that the state has dropped a number of records at once. Each brings the next snapshot nearer
// like an entry, so that a restart does not load them all again.
func (l *Log) Shed(records int) {
	l.disk.grown += records * (l.opt.Limits.SnapshotBytes / l.opt.Limits.SnapshotEntries)
}

// wantSnapshot asks for a snapshot when the log behind the last one has grown
// too long.
func (l *Log) wantSnapshot() {
	index := l.state.applied
	if l.disk.asked != 0 || l.disk.installing != 0 || l.tail.snap == nil {
		return
	}
	since := index - l.tail.snap.GetMetadata().GetIndex()
	if since <= uint64(l.opt.Limits.SnapshotEntries) && l.disk.grown <= l.opt.Limits.SnapshotBytes {
		return
	}
	term, ok := l.tail.term(index)
	if !ok {
		panic(fmt.Sprintf("replog: applied %d lies outside the log of %d to %d", index, l.tail.first(), l.tail.last()))
	}
	l.disk.asked, l.disk.grownAsked = index, l.disk.grown
	l.emit(WantSnapshot{Index: index, Term: term, Conf: l.state.conf, Keep: l.keepFrom(index)})
}

func (l *Log) snapshotMade(ev SnapshotMade) {
	if l.disk.asked == 0 || ev.Snapshot.GetMetadata().GetIndex() != l.disk.asked {
		return
	}
	l.disk.made, l.disk.madeBody = ev.Snapshot, ev.Body
	if ev.Body == nil {
		l.disk.madeBody = plainBody(ev.Snapshot.GetData())
	}
}

// marshal makes bytes of a message of ours, the same for the same message.
func marshal(m proto.Message) []byte {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("replog: cannot marshal %T: %v", m, err))
	}
	return b
}
