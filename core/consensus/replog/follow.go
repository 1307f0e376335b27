package replog

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/machinekit/mark"
	"hb/core/wire"

	"go.etcd.io/raft/v3/confchange"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

const (
	pullTimeout   = 2 * time.Second        // silence after which a pull goes elsewhere, at first
	lenderTimeout = 10 * time.Second       // the same for a lender that may be slow
	liveWait      = 10 * time.Second       // how long a pull for news stays open
	lateNews      = 500 * time.Millisecond // and how much longer once others tell the news
	shyAtFirst    = 500 * time.Millisecond
	shyAtMost     = 10 * time.Second
	usualWait     = 300 * time.Millisecond // how long the usual source may take to have the news, too
	allKept       = 32                     // members, to all of whom connections may stay open
	pieceTries    = 3                      // failures after which a snapshot is begun anew elsewhere
	maxLate       = 8                      // pulls that were given up and may still be answered
	restSlacks    = 3                      // how many times its slack an overloaded member rests
	restShare     = 20                     // a rest is at most this part of the uptime: a cluster that forms needs the log
	maxRest       = 20 * time.Second       // between two pulls of an overloaded member
	maxUnsynced   = 4                      // pages on their way to the disk while the next is pulled
)

// follow pulls what is committed from whoever has more: always on a member that runs no
// engine, and at times on the others (catchup.go).
type follow struct {
	live  bool // somebody here waits for news
	heard map[core.NodeID]uint64
	most  uint64      // of heard, or more: spares looking through it
	nudge core.NodeID // a leader has just tried to talk to us
	shy   map[core.NodeID]shy
	// usual is the sender of a notice, or who gave entries last and does not vote: among
	// many it is asked again, since another would cost another connection.
	usual core.NodeID
	asked asked
	late  []asked // the latest that were given up: what they bring may still be of use

	// piece is a snapshot as far as it has come. All of it comes from one
	// member: another's at the same index may be laid out differently.
	piece     *raftpb.Snapshot
	pieceFrom core.NodeID

	// whole is one that has come in and is being examined.
	whole *raftpb.Snapshot
	from  core.NodeID // whoever gave it

	// lender is who gave the snapshot that was installed last, until this member is
	// level with it: others may have dropped the entries behind that, and have it pull
	// theirs. One that fits into a page is soon pulled again, and ties nobody to its giver.
	// A newcomer's lender is the member that let it in: others may not have read yet that
	// it is a member, and would not answer.
	lender core.NodeID
	pace   pace
	// rest is until when an overloaded member pulls nothing that nobody here waits for.
	rest  core.Instant
	began core.Instant
	// Until unsettled, streams may still be stalled from an outage, so a pull is given up early.
	unsettled core.Instant
	// Until noticeDue, entries after wanted are not pulled unless somebody here waits for them.
	noticeDue core.Instant
	wanted    uint64

	target      uint64          // up to where a voter must pull, according to its leader
	snapshotMsg *raftpb.Message // the leader's, to be answered then
}

// asked is the one pull in flight; to is 0 when there is none.
type asked struct {
	to       core.NodeID
	nonce    uint64
	commit   uint64 // this member's, when it asked
	at       core.Instant
	deadline core.Instant
	news     bool // that one had no more by then, and was to answer once it has
}

// shy is a peer that did not answer, or not well.
type shy struct {
	failures int
	until    core.Instant
}

func (f *follow) forget(node core.NodeID) {
	delete(f.heard, node)
	delete(f.shy, node)
	if f.usual == node {
		f.usual = 0
	}
}

// furthest is the highest commit index that anybody claims.
func (f *follow) furthest() uint64 {
	best := uint64(0)
	for _, commit := range f.heard {
		best = max(best, commit)
	}
	return best
}

func (l *Log) heard(node core.NodeID, commit uint64) {
	if node != 0 && node != l.opt.Node {
		l.follow.heard[node] = max(l.follow.heard[node], commit)
		l.follow.most = max(l.follow.most, commit)
	}
	// The answer to a pull for news may have been lost with its stream.
	if a := &l.follow.asked; commit > l.Commit() && a.news {
		a.deadline = min(a.deadline, l.now.Add(lateNews))
	}
}

// pullMore sends the next pull when there is reason for one and none in flight.
func (l *Log) pullMore() {
	f := &l.follow
	if !l.pulls() {
		f.asked, f.late, f.piece, f.nudge, f.lender = asked{}, nil, nil, 0, 0
		return
	}
	if f.asked.to != 0 || f.whole != nil || l.disk.installing != 0 || len(l.disk.pending) >= maxUnsynced || l.engine == nil && l.now < f.nextPull(l.Commit()) {
		return
	}
	wait := time.Duration(0)
	to := l.source()
	if to == 0 && f.piece == nil {
		to, f.nudge = l.unlessShy(f.nudge), 0
	}
	if to == 0 && f.piece == nil && f.live && l.engine == nil {
		to, wait = l.newsroom(), liveWait
	}
	if to == 0 {
		return
	}
	if to == f.usual && f.heard[to] <= l.Commit() {
		wait = max(wait, usualWait)
	}
	nonce := l.opt.Tickets.Next()
	p := &wire.Pull{Nonce: nonce, From: l.Commit() + 1, MaxBytes: uint32(f.pace.bytes(l.opt.Limits.MessageBytes)), WaitMillis: uint32(wait.Milliseconds())}
	if f.piece != nil {
		p.SnapshotIndex, p.SnapshotOffset = f.piece.GetMetadata().GetIndex(), uint64(len(f.piece.Data))
	}
	timeout := f.pace.timeout() + l.opt.Overload.Slack()
	if l.now < f.unsettled && f.live && f.piece == nil {
		timeout = lateNews + l.opt.Overload.Slack()
	}
	if to == f.lender && !f.pace.quick { // it would be asked again, and the same pull would wait in its queue twice
		timeout = max(timeout, lenderTimeout)
	}
	f.asked = asked{to: to, nonce: nonce, commit: l.Commit(), at: l.now, deadline: l.now.Add(timeout + wait), news: wait == liveWait}
	l.emit(Pull{To: to, Pull: p})
}

// schedule decides whether the entries that ev announces are pulled now or with the next notice.
func (f *follow) schedule(now core.Instant, ev Heard) {
	if ev.NextNotice > 0 {
		f.noticeDue = now.Add(ev.NextNotice)
		if f.usual == 0 && ev.Commit > f.wanted && f.shy[ev.Node].failures == 0 {
			f.usual = ev.Node
		}
	}
	if !ev.Gossip {
		f.wanted = f.most // not ev.Commit: the sender may lag
	}
}

// nextPull returns the earliest time for a pull of the entries after commit. One large page costs
// both sides much less than many small ones, and leaves the processors to the leader.
func (f *follow) nextPull(commit uint64) core.Instant {
	switch {
	case f.live || f.nudge != 0:
		return 0
	case commit < f.wanted:
		return f.rest
	}
	return max(f.rest, f.noticeDue)
}

// source picks the usual one, or else one of those who have more, at random, so that
// no single one has to feed all. Whom the directory does not know yet may have no right to be heard,
// and who is down does not answer: they are asked if nobody else has more.
func (l *Log) source() core.NodeID {
	if l.follow.piece != nil {
		return l.unlessShy(l.follow.pieceFrom)
	}
	if l.follow.most <= l.Commit() {
		return 0
	}
	if lender := l.follow.lender; l.follow.heard[lender] > l.Commit() && !l.peers.silent(lender) {
		return l.unlessShy(lender)
	}
	l.follow.lender = 0
	if l.peers.silent(l.follow.usual) {
		l.follow.usual = 0
	}
	if usual := l.unlessShy(l.follow.usual); usual != 0 {
		return usual
	}
	ahead := func(node core.NodeID) bool { return l.follow.heard[node] > l.Commit() && l.unlessShy(node) != 0 }
	var known, strange []core.NodeID
	for _, p := range l.peers.list {
		if p.Up && !p.Left && ahead(p.Node) {
			known = append(known, p.Node)
		}
	}
	if len(known) > 0 {
		return l.anyOf(known)
	}
	for _, node := range slices.Sorted(maps.Keys(l.follow.heard)) {
		if ahead(node) {
			strange = append(strange, node)
		}
	}
	return l.anyOf(strange)
}

// newsroom picks a voter to wait at.
func (l *Log) newsroom() core.NodeID {
	var nodes []core.NodeID
	for _, id := range votersOf(l.state.conf) {
		if l.peers.up(id) && l.unlessShy(l.peers.node(id)) != 0 {
			nodes = append(nodes, l.peers.node(id))
		}
	}
	return l.anyOf(nodes)
}

// votes says whether a member is a voter.
func (l *Log) votes(node core.NodeID) bool {
	return slices.ContainsFunc(votersOf(l.state.conf), func(id core.RaftID) bool { return l.peers.node(id) == node })
}

func (l *Log) anyOf(nodes []core.NodeID) core.NodeID {
	if len(nodes) == 0 {
		return 0
	}
	return nodes[l.opt.Rand.IntN(len(nodes))]
}

func (l *Log) unlessShy(node core.NodeID) core.NodeID {
	if node == l.opt.Node || l.now < l.follow.shy[node].until {
		return 0
	}
	return node
}

// takePiece adds a piece to the snapshot that is coming in.
func (l *Log) takePiece(from core.NodeID, p *wire.Page) string {
	f := &l.follow
	meta := &raftpb.SnapshotMetadata{}
	switch {
	case wire.Unmarshal(p.GetSnapshotMeta(), meta) != nil || !soundConf(meta):
		return "a snapshot's description is unreadable"
	case meta.GetIndex() <= l.Commit():
		return "a snapshot is older than what was asked for"
	case p.GetSnapshotSize() > uint64(l.opt.Limits.SnapshotPull):
		return "a snapshot is too large"
	}
	if l.commitIfHeld(position{meta.GetTerm(), meta.GetIndex()}) {
		f.piece = nil
		return ""
	}
	if f.piece == nil || f.piece.GetMetadata().GetIndex() != meta.GetIndex() {
		f.piece, f.pieceFrom = &raftpb.Snapshot{Metadata: meta}, from
	}
	if p.GetSnapshotOffset() != uint64(len(f.piece.Data)) || uint64(len(f.piece.Data)+len(p.GetSnapshotData())) > p.GetSnapshotSize() {
		f.piece = nil
		return "a piece of a snapshot does not fit the one before"
	}
	if have, size := len(f.piece.Data), int(p.GetSnapshotSize()); have >= size/32 { // growing in steps would take it several times over
		f.piece.Data = slices.Grow(f.piece.Data, size-have)
	}
	f.piece.Data = append(f.piece.Data, p.GetSnapshotData()...)
	if uint64(len(f.piece.Data)) < p.GetSnapshotSize() {
		if len(p.GetSnapshotData()) == 0 {
			return "a piece of a snapshot is empty"
		}
		return ""
	}
	whole := f.piece
	f.piece = nil
	if p.GetSnapshotSum() != 0 && wire.Checksum(whole.Data) != p.GetSnapshotSum() {
		return "a snapshot was damaged on its way"
	}
	f.whole, f.from = whole, from
	l.emit(Examine{Snapshot: whole})
	return ""
}

// commitIfHeld commits up to the end of a snapshot if the log has that entry, and reports whether
// it has. Installing the snapshot would drop later entries, which a voter may have acknowledged.
func (l *Log) commitIfHeld(at position) bool {
	if term, ok := l.tail.term(at.index); !ok || term != at.term {
		return false
	}
	l.opt.Marks.Hit(mark.SnapshotNotNeeded)
	l.commitPulled(at)
	return true
}

// examined installs a snapshot that has come in, if it is sound and still needed.
func (l *Log) examined(ev Examined) {
	f := &l.follow
	whole := f.whole
	if whole == nil || whole.GetMetadata().GetIndex() != ev.Index || whole.GetMetadata().GetTerm() != ev.Term {
		return
	}
	f.whole = nil
	if ev.Why != "" {
		l.peers.blame(l, "the snapshot of member "+f.from.String(), ev.Why)
		l.pullFailed(f.from)
		return
	}
	if ev.Index <= l.Commit() || !l.pulls() || l.commitIfHeld(position{ev.Term, ev.Index}) {
		return // it came another way
	}
	if ev.Body == nil {
		ev.Body = plainBody(whole.GetData())
	}
	if len(whole.GetData()) > l.opt.Limits.MessageBytes {
		f.lender = f.from
	}
	if l.engine != nil {
		l.opt.Marks.Hit(mark.VoterInstallsSnapshot)
	}
	l.install(whole, ev.Body)
}

// soundConf says whether the engine could start from a snapshot.
func soundConf(meta *raftpb.SnapshotMetadata) bool {
	conf := meta.GetConfState()
	if meta.GetIndex() == 0 || meta.GetTerm() == 0 || len(conf.GetVoters()) == 0 {
		return false
	}
	changer := confchange.Changer{Tracker: tracker.MakeProgressTracker(1, 0), LastIndex: meta.GetIndex()}
	_, _, err := confchange.Restore(changer, conf)
	return err == nil
}

// idle reports whether this member runs no engine, has written and applied all that it
// has, and owes nobody an answer. A tick can then only send a pull, or give one up.
func (l *Log) idle() bool {
	return l.engine == nil && l.follow.whole == nil && l.state.applied == l.Commit() &&
		l.disk.installing == 0 && len(l.disk.pending) == 0 && (l.Term() == 0 || !l.unwritten()) && len(l.serve.waiting) == 0
}

// satisfied reports whether the follower has no pull in flight and needs no entries after commit.
func (f *follow) satisfied(commit uint64) bool {
	return !f.live && f.piece == nil && f.asked.to == 0 && f.nudge == 0 && f.most <= commit
}

func (l *Log) tickFollow() {
	f := &l.follow
	if f.asked.to != 0 && l.now >= f.asked.deadline {
		l.giveUpPull()
	}
}

// giveUpPull goes on without the answer to the pull in flight.
func (l *Log) giveUpPull() {
	f := &l.follow
	to := f.asked.to
	f.late = append(f.late[max(0, len(f.late)-maxLate+1):], f.asked)
	f.asked = asked{}
	l.pullFailed(to)
}

// peerReturned ends the back-off from a peer whose outage is over. A pull that the peer has not
// answered was probably lost, and is given up.
func (l *Log) peerReturned(node core.NodeID) {
	if l.follow.asked.to == node {
		l.giveUpPull()
	}
	delete(l.follow.shy, node)
	l.follow.unsettled = l.now.Add(lateNews)
}

// peerDied stops waiting for a dead peer. A snapshot that comes from it is begun anew, if another
// member has more than this one.
func (l *Log) peerDied(node core.NodeID) {
	f := &l.follow
	if f.asked.to == node {
		l.giveUpPull()
	}
	hasOtherSource := slices.ContainsFunc(l.peers.list, func(p Peer) bool {
		return p.Node != node && p.Up && f.heard[p.Node] > l.Commit()
	})
	if f.pieceFrom == node && hasOtherSource {
		f.piece = nil
	}
}

// pullFailed keeps away from a peer, longer each time.
func (l *Log) pullFailed(from core.NodeID) {
	f := &l.follow
	if from == f.usual {
		f.usual = 0
	}
	s := f.shy[from]
	wait := min(shyAtFirst<<min(s.failures, 10), shyAtMost)
	wait += time.Duration(l.opt.Rand.Int64N(int64(wait) / 2))
	f.shy[from] = shy{failures: s.failures + 1, until: l.now.Add(wait)}
	if s.failures >= pieceTries {
		f.piece = nil
		if from == f.lender {
			f.lender = 0
		}
	}
}

// applyFollowed applies what is committed while no engine does.
func (l *Log) applyFollowed() {
	for to := l.Commit(); l.engine == nil && l.state.applied < to; {
		from := l.state.applied + 1
		end := from
		for end < to && !changesConf(l.tail.entry(end)) {
			end++
		}
		entries, _ := l.tail.Entries(from, end+1, ^uint64(0))
		l.handOver(entries)
		if last := entries[len(entries)-1]; changesConf(last) {
			conf, err := confAfter(l.state.conf, last)
			if err != nil {
				panic(fmt.Sprintf("replog: committed %v", err)) // takeEntries has tried it
			}
			l.state.conf = conf
			l.noteConf()
		}
	}
}
