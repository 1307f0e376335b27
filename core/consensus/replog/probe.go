package replog

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"hb/core"
)

const (
	// smallProbe is the most data that the leader repeats while it probes for the end of a follower's log.
	smallProbe = 1 << 10
	// A follower with backlogEntries unanswered entries gets an empty append only after backlogPause.
	backlogEntries = 4
	backlogPause   = 300 * time.Millisecond
)

// sentAppends describes what a leader has last sent to one follower.
type sentAppends struct {
	at     core.Instant
	commit uint64
	large  position // the term and previous index of the last large append
}

// admitAppend reports whether an append is worth sending, and if so records it.
//
// To detect a loss, the engine sends an empty append whenever a follower that lags answers a heartbeat.
// Any other append does that, too, and on a full link the empty ones would keep the backlog from draining.
func (l *Log) admitAppend(m *raftpb.Message) bool {
	to := core.RaftID(m.GetTo())
	sent := l.lead.appends[to]
	saysNothing := len(m.GetEntries()) == 0 && m.GetCommit() == sent.commit
	if saysNothing && l.now.Sub(sent.at) < backlogPause && l.hasBacklog(to) {
		return false
	}
	sent.at = l.now
	sent.commit = m.GetCommit()
	l.lead.appends[to] = sent
	return true
}

// hasBacklog reports whether many entries are on their way to a follower.
func (l *Log) hasBacklog(id core.RaftID) bool {
	if l.engine == nil {
		return false
	}
	p := l.progress()[id]
	return p.State == tracker.StateReplicate && p.Next > p.Match+backlogEntries
}

// trimRepeatedProbe removes large entries from an append that repeats the last one to a follower.
//
// The engine repeats an unanswered probe whenever the follower answers a heartbeat. Heartbeats
// overtake the stream, so on a thin link the copies would pile up faster than they drain. If the
// first probe was lost, the answer to an empty one has the engine send the entries again.
func (l *Log) trimRepeatedProbe(m *raftpb.Message) {
	size := 0
	for _, e := range m.GetEntries() {
		size += len(e.GetData())
	}
	if size <= smallProbe {
		return
	}
	to := core.RaftID(m.GetTo())
	start := position{m.GetTerm(), m.GetIndex()}
	sent := l.lead.appends[to]
	repeats := sent.large == start
	sent.large = start
	l.lead.appends[to] = sent
	if repeats && l.engine != nil && l.progress()[to].State == tracker.StateProbe {
		m.Entries = nil
	}
}
