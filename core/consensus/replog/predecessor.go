package replog

import (
	"encoding/binary"
	"time"

	"hb/core"

	"go.etcd.io/raft/v3/raftpb"
)

// A new leader learns from its votes when its predecessors last reached a majority, so that it
// need not start their leases again. Each vote carries, as its context, the time for which the
// voter has heard no leader. The package comment has the argument for its safety.

// silenceBytes is the length of that context: nanoseconds, big-endian.
const silenceBytes = 8

// Predecessors describes the leaders of all earlier terms. The zero value covers no entry.
type Predecessors struct {
	// Index is the last of their entries that the new leader has.
	Index uint64
	// Until is an instant of the new leader's clock. Each of those entries was proposed by then,
	// and each read that they have confirmed, or may yet confirm, had begun.
	Until core.Instant
}

// Predecessors returns what this voter learned from the last election that it won.
func (l *Log) Predecessors() Predecessors { return l.lead.predecessors }

// addSilence adds to a vote how long ago this voter last heard a leader, led, or started.
func (l *Log) addSilence(vote *raftpb.Message) {
	silence := l.now.Sub(l.lead.heard)
	vote.Context = binary.BigEndian.AppendUint64(nil, uint64(silence))
}

// silenceOf returns the silence that a vote reports. If it reports none, its voter
// may have heard a leader just now.
func silenceOf(vote *raftpb.Message) time.Duration {
	if len(vote.GetContext()) != silenceBytes {
		return 0
	}
	return max(0, time.Duration(binary.BigEndian.Uint64(vote.GetContext())))
}

// noteSilence records when the sender of a vote last heard a leader. The time for which the vote
// has travelled makes the result later, which is safe.
func (l *Log) noteSilence(vote *raftpb.Message) {
	if !vote.GetReject() {
		l.election.votersHeard = max(l.election.votersHeard, l.now.Add(-silenceOf(vote)))
	}
}

// notePredecessors is called when this voter has just won. The last entry of its log is then the
// first of its term.
func (l *Log) notePredecessors() {
	l.lead.predecessors = Predecessors{
		Index: l.tail.last() - 1,
		Until: max(l.election.votersHeard, l.lead.heard),
	}
}
