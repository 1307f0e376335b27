package replog

import (
	"slices"

	"hb/core/machinekit/mark"
	"hb/core/wire"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// pageCame takes in the answer to a pull.
func (l *Log) pageCame(ev PageCame) {
	f := &l.follow
	if ev.Unasked && l.Commit() == 0 && f.asked.to == 0 && f.piece == nil {
		f.asked = asked{to: ev.From, nonce: ev.Page.GetNonce(), at: l.now}
		f.lender = ev.From
	}
	if i := l.cameLate(ev); i >= 0 {
		l.opt.Marks.Hit(mark.LatePage)
		f.asked, f.late[i] = f.late[i], f.asked
	}
	if ev.From != f.asked.to || ev.Page.GetNonce() != f.asked.nonce {
		return // not needed any more
	}
	at, overtaken := f.asked.at, f.asked.commit != l.Commit()
	f.asked = asked{}
	if !l.pulls() || overtaken {
		return
	}
	p := ev.Page
	why := ""
	switch {
	case len(p.GetEntries()) > 0:
		f.piece = nil
		if why = l.takeEntries(p); len(l.peers.list) > allKept && !l.votes(ev.From) {
			f.usual = ev.From
		}
	case len(p.GetSnapshotMeta()) > 0:
		why = l.takePiece(ev.From, p)
	default:
		// Nothing yet. Whoever says so at once is not asked again at once.
		if ev.From == f.usual {
			f.usual = 0
		}
		f.heard[ev.From] = p.GetCommit()
		f.most = f.furthest()
		if l.now.Sub(at) < l.opt.Tick {
			f.shy[ev.From] = shy{until: l.now.Add(l.opt.Tick)}
		}
		return
	}
	if why != "" {
		l.peers.blame(l, "pages of member "+ev.From.String(), why)
		l.pullFailed(ev.From)
		return
	}
	delete(f.shy, ev.From)
	f.pace.came(proto.Size(p), l.now.Sub(at))
	l.heard(ev.From, p.GetCommit())
	if l.Commit() >= p.GetCommit() {
		f.rest = l.now.Add(min(restSlacks*l.opt.Overload.Slack(), l.now.Sub(f.began)/restShare, maxRest))
	}
}

// cameLate finds the pull that was given up and is answered now with what comes next; -1:
// none. Where hundreds read the log of a few, all are slow, and whoever threw away what came
// late would ask them for the same again and again.
func (l *Log) cameLate(ev PageCame) int {
	f, p := &l.follow, ev.Page
	i := slices.IndexFunc(f.late, func(a asked) bool { return a.to == ev.From && a.nonce == p.GetNonce() })
	meta := &raftpb.SnapshotMetadata{}
	switch {
	case i < 0:
	case len(p.GetEntries()) > 0 && p.GetFirst() == l.Commit()+1:
		return i
	case len(p.GetSnapshotMeta()) == 0 || wire.Unmarshal(p.GetSnapshotMeta(), meta) != nil || meta.GetIndex() <= l.Commit():
	case f.piece == nil && p.GetSnapshotOffset() == 0, f.pieceFrom == ev.From && p.GetSnapshotOffset() == uint64(len(f.piece.GetData())):
		return i
	}
	return -1
}

// takeEntries puts committed entries behind what is committed here. Entries of
// our own that agree with them stay: a voter may have promised more than
// is committed yet, and only a different committed entry releases it.
func (l *Log) takeEntries(p *wire.Page) string {
	commit := l.Commit()
	last, _ := l.tail.term(commit)
	before := position{last, commit}
	var entries []*raftpb.Entry
	for _, b := range p.GetEntries() {
		e := &raftpb.Entry{}
		if wire.Unmarshal(b, e) != nil {
			return "an entry is unreadable"
		}
		at := positionOf(e)
		if at.index != before.index+1 || at.term < before.term || at.index > p.GetCommit() {
			return "the entries do not follow each other, or are not committed"
		}
		before = at
		entries = append(entries, e)
	}
	if !l.confsFollow(entries) {
		return "an entry changes the voters in a way that cannot be"
	}
	l.commitPulled(before)
	for len(entries) > 0 {
		if t, ok := l.tail.term(entries[0].GetIndex()); !ok || t != entries[0].GetTerm() {
			break
		}
		entries = entries[1:]
	}
	l.write(entries, nil)
	return ""
}

// confsFollow tries the changes of the voters in entries that are to follow what
// is committed here.
func (l *Log) confsFollow(entries []*raftpb.Entry) bool {
	conf := l.state.conf
	for _, e := range entries {
		if !changesConf(e) {
			continue
		}
		var err error
		if conf, err = confAfter(conf, e); err != nil {
			return false
		}
	}
	return true
}
