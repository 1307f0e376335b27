package replog

import (
	"cmp"
	"fmt"

	"hb/core"
	"hb/core/machinekit/mark"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// The engine's ticks: a heartbeat each tick, an election after five (to nine)
// without one. Messages in flight to one peer are bounded in number and bytes.
const (
	heartbeatTicks = 1
	electionTicks  = 5
	inflightCount  = 256
	inflightBytes  = 4 << 20 // 16 s of a link of 2 Mbit/s, on which more would only wait
)

// lead is what is known of leadership, and what the caller was told of it.
type lead struct {
	soft  raft.SoftState // the engine's
	told  LeaderIs
	ready uint64 // the term of Led; 0: not leading, or not ready to plan

	heard   core.Instant // when this node last heard a leader, led, or started; leases rely on it
	silent  int          // the engine's ticks since then
	unheard core.Instant // when this voter last pulled for want of a leader; 0 if long ago

	// These belong to a leader.
	snapshots    map[core.RaftID]sentSnapshot
	appends      map[core.RaftID]sentAppends
	unanswered   map[core.RaftID]int // the engine's ticks since each voter's last answer
	transfer     transfer
	predecessors Predecessors
	news         news
}

// switchEngine starts or stops the engine so that it runs on voters and learners, and reports
// whether it did.
func (l *Log) switchEngine() bool {
	switch wanted := runsEngine(l.state.conf, l.opt.Self); {
	case wanted && l.engine == nil:
		l.startEngine()
	case !wanted && l.engine != nil:
		l.stopEngine()
		l.notef("this member no longer votes; it still follows the log")
	default:
		return false
	}
	return true
}

func (l *Log) startEngine() {
	lim := l.opt.Limits
	l.tail.hard, l.tail.conf = l.state.hard, l.state.conf
	engine, err := raft.NewRawNode(&raft.Config{
		ID:                        uint64(l.opt.Self),
		ElectionTick:              electionTicks,
		HeartbeatTick:             heartbeatTicks,
		Storage:                   l.tail,
		Applied:                   l.state.applied,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             uint64(lim.MessageBytes),
		MaxUncommittedEntriesSize: uint64(lim.UncommittedBytes),
		MaxInflightMsgs:           inflightCount,
		MaxInflightBytes:          uint64(max(inflightBytes, lim.MessageBytes)),
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    quiet{},
	})
	if err != nil {
		panic(fmt.Sprintf("replog: the engine does not start: %v", err))
	}
	l.engine = engine
}

// stopEngine forgets the engine. What it wanted to say once the disk is done is
// not said: silence is always safe.
func (l *Log) stopEngine() {
	for i := range l.disk.pending {
		l.disk.pending[i].replies = nil
	}
	for i := range l.disk.blocked {
		l.disk.blocked[i].replies = nil
	}
	l.engine, l.lead.soft = nil, raft.SoftState{}
	l.noteLeader(0)
}

// drain carries out what the engine wants until it wants no more.
func (l *Log) drain() {
	for l.engine != nil && l.engine.HasReady() {
		rd := l.engine.Ready()
		if !raft.IsEmptyHardState(rd.HardState) {
			l.state.hard = rd.HardState
		}
		var requests []*raftpb.Message
		for _, m := range rd.Messages {
			switch m.GetType() {
			case raftpb.MsgStorageAppend:
				l.appendThread(m)
			case raftpb.MsgStorageApply:
				l.applyThread(m)
			case raftpb.MsgVote:
				requests = append(requests, m)
			default:
				l.send(m)
			}
		}
		if len(requests) > 0 {
			// Vote requests wait for the disk. Otherwise the others could elect this voter
			// in a term that it forgets in a crash, and then leads a second time.
			l.write(nil, requests)
		}
		if rd.SoftState != nil {
			l.lead.soft = *rd.SoftState
		}
		l.noteLeader(core.RaftID(l.lead.soft.Lead))
		l.confirmReads(rd.ReadStates)
	}
}

// appendThread writes what the engine wants stored. Two kinds of its responses promise nothing,
// and do not wait for the disk: the one that lets the engine apply the entries once a majority
// has them, and a granted pre-vote, unless this voter is still writing a real vote.
func (l *Log) appendThread(m *raftpb.Message) {
	var early, late []*raftpb.Message
	for _, r := range m.GetResponses() {
		preVote := r.GetType() == raftpb.MsgPreVoteResp && !r.GetReject() && !l.disk.writesVote()
		if preVote || r.GetType() == raftpb.MsgStorageAppendResp {
			early = append(early, r)
		} else {
			late = append(late, r)
		}
	}
	l.write(m.GetEntries(), late)
	l.deliver(early)
}

// applyThread is the engine's order to apply.
func (l *Log) applyThread(m *raftpb.Message) {
	entries := m.GetEntries()
	l.handOver(entries)
	changed := false
	for _, e := range entries {
		if changesConf(e) {
			change, err := readConfChange(e)
			if err != nil {
				panic(fmt.Sprintf("replog: committed entry %d: %v", e.GetIndex(), err))
			}
			l.state.conf = l.engine.ApplyConfChange(change)
			changed = true
		}
	}
	if changed {
		l.noteConf()
	}
	for _, r := range m.GetResponses() {
		_ = l.engine.Step(r)
	}
}

// handOver gives committed entries to the ledger.
func (l *Log) handOver(entries []*raftpb.Entry) {
	if first := entries[0].GetIndex(); first != l.state.applied+1 {
		panic(fmt.Sprintf("replog: entry %d is to be applied after %d", first, l.state.applied))
	}
	for _, e := range entries {
		l.disk.grown += entryCost(e)
	}
	l.state.applied = entries[len(entries)-1].GetIndex()
	l.emit(Apply{Entries: entries})
}

// noteConf tells the configuration as of the applied log.
func (l *Log) noteConf() {
	l.voters.due = true
	if len(l.state.conf.GetVoters()) > 0 {
		l.emit(Conf{Voters: votersOf(l.state.conf), Learners: learnersOf(l.state.conf), Index: l.state.applied})
	}
}

// noteLeader tells a change of leader or term. Planning begins only when the
// new leader's first entry is applied: then everything that was committed
// before it is (Raft §6.4).
func (l *Log) noteLeader(id core.RaftID) {
	now := LeaderIs{Raft: id, Term: l.Term()}
	if now != l.lead.told {
		if l.lead.told.Raft == l.opt.Self {
			l.endLeading()
		}
		l.lead.told = now
		l.election.yield = yield{}
		l.emit(now)
		if l.Leading() {
			l.notePredecessors()
		}
		if l.Leading() && l.Joint() {
			l.opt.Marks.Hit(mark.JointElection)
		}
	}
	if id != l.opt.Self || l.lead.ready == now.Term {
		return
	}
	if term, ok := l.tail.term(l.state.applied); ok && term == now.Term {
		l.lead.ready = now.Term
		l.voters.begin(l.tail.last(), l.now)
		l.emit(Led{Term: now.Term, Predecessors: l.lead.predecessors})
	}
}

func (l *Log) endLeading() {
	l.lead.heard = l.now // a leader counts itself among those that confirm a read
	l.failReads()
	l.lead.transfer, l.disk.probe = transfer{}, diskProbe{}
	clear(l.lead.snapshots)
	clear(l.lead.appends)
	clear(l.lead.unanswered)
	clear(l.lead.news.held)
	if l.lead.ready != 0 {
		l.lead.ready = 0
		l.emit(Deposed{})
	}
}

func (l *Log) propose(p Propose) {
	taken, busy := false, false
	if l.Leading() && l.fit(p.Data) {
		taken = l.engine.Step(proposal(p.Data)) == nil
		busy = !taken
	}
	if !taken {
		l.emit(Dropped{Ticket: p.Ticket, Busy: busy})
	}
}

// fit says whether every entry may go into the log.
func (l *Log) fit(entries [][]byte) bool {
	for _, data := range entries {
		if len(data) == 0 || len(data) > l.opt.Limits.EntryBytes {
			l.warnf("an entry of %d bytes was not taken: from 1 to %d fit", len(data), l.opt.Limits.EntryBytes)
			return false
		}
	}
	return len(entries) > 0
}

// proposal is the engine's message for entries that it takes all or none of.
func proposal(entries [][]byte) *raftpb.Message {
	m := &raftpb.Message{Type: raftpb.MsgProp.Enum(), Entries: make([]*raftpb.Entry, len(entries))}
	for i, data := range entries {
		m.Entries[i] = &raftpb.Entry{Data: data}
	}
	return m
}

// received takes a message of another engine.
func (l *Log) received(m *raftpb.Message) {
	if why := malformed(m, l.opt.Self); why != "" {
		l.peers.blame(l, fmt.Sprintf("messages of raft ID %v", core.RaftID(m.GetFrom())), why)
		return
	}
	if l.fromDeadLeader(m) {
		l.opt.Marks.Hit(mark.DeadLeaderMessage)
		return
	}
	if l.contradicts(m) {
		return
	}
	current := fromLeader(m) && m.GetTerm() >= l.Term()
	if current {
		l.heardLeader()
	}
	if l.engine == nil {
		if current { // this member may have become a learner
			l.follow.nudge = l.peers.node(core.RaftID(m.GetFrom()))
		}
		return
	}
	if current && l.mustPull(m) || l.doubtTakes(m) {
		return
	}
	if l.yieldTakes(m) {
		return
	}
	if current {
		l.checkHeartbeatCommit(m)
	}
	l.noteResignation(m)
	_ = l.engine.Step(m)
	switch m.GetType() {
	case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp:
		delete(l.lead.unanswered, core.RaftID(m.GetFrom()))
		if l.voters.Answered(l.now, core.RaftID(m.GetFrom())) {
			l.voters.due = true
		}
	case raftpb.MsgPreVote:
		l.yieldTo(m)
		l.preVoteAsked(m)
	case raftpb.MsgVote:
		l.voteAsked(m)
	case raftpb.MsgVoteResp:
		l.voteAnswered(m)
	}
}

// fromLeader reports whether m replicates a leader's log.
func fromLeader(m *raftpb.Message) bool {
	t := m.GetType()
	return t == raftpb.MsgApp || t == raftpb.MsgHeartbeat || t == raftpb.MsgSnap
}

// malformed says what is wrong with a message, if anything is. The engine takes
// its peers' word for the rest.
func malformed(m *raftpb.Message, self core.RaftID) string {
	switch {
	case m.GetTo() != uint64(self):
		return fmt.Sprintf("it is for %v", core.RaftID(m.GetTo()))
	case m.GetFrom() == 0 || m.GetFrom() == uint64(self) || raft.IsLocalMsgTarget(m.GetFrom()):
		return "no such sender"
	case m.GetTerm() == 0:
		return "it has no term"
	}
	switch m.GetType() {
	case raftpb.MsgAppResp, raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgTimeoutNow:
	case raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp:
		if n := len(m.GetContext()); n != 0 && n != 8 {
			return "its context is not ours"
		}
	case raftpb.MsgSnap:
		at := m.GetSnapshot().GetMetadata()
		if at.GetIndex() == 0 || at.GetTerm() == 0 || at.GetTerm() > m.GetTerm() || !soundConf(at) {
			return "its snapshot is none"
		}
	case raftpb.MsgApp:
		before := position{m.GetLogTerm(), m.GetIndex()}
		for _, e := range m.GetEntries() {
			p := positionOf(e)
			if p.index != before.index+1 || p.term < before.term || p.term > m.GetTerm() {
				return fmt.Sprintf("entry %d follows %d", p.index, before.index)
			}
			before = p
		}
	default:
		return fmt.Sprintf("%v is not for others to send", m.GetType())
	}
	return ""
}

// send lets a message out.
func (l *Log) send(m *raftpb.Message) {
	to := core.RaftID(m.GetTo())
	if m.GetType() == raftpb.MsgSnap {
		l.lead.snapshots[to] = sentSnapshot{index: cmp.Or(l.lead.snapshots[to].index, m.GetSnapshot().GetMetadata().GetIndex())}
	}
	if m.GetType() == raftpb.MsgVoteResp && !m.GetReject() {
		l.addSilence(m)
	}
	if m.GetType() == raftpb.MsgApp && !l.admitAppend(m) {
		return
	}
	if onlyNews(m) {
		l.hold(m)
		return
	}
	if m.GetType() == raftpb.MsgApp {
		delete(l.lead.news.held, to) // it says the same, and more
		l.trimRepeatedProbe(m)
	}
	l.emit(Send{To: to, Msg: m})
}

// quiet is the engine's logger: it says nothing but its last words.
type quiet struct{}

func (quiet) Debug(...any)              {}
func (quiet) Debugf(string, ...any)     {}
func (quiet) Info(...any)               {}
func (quiet) Infof(string, ...any)      {}
func (quiet) Warning(...any)            {}
func (quiet) Warningf(string, ...any)   {}
func (quiet) Error(...any)              {}
func (quiet) Errorf(string, ...any)     {}
func (quiet) Fatal(v ...any)            { panic(fmt.Sprint(v...)) }
func (quiet) Fatalf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
func (quiet) Panic(v ...any)            { panic(fmt.Sprint(v...)) }
func (quiet) Panicf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
