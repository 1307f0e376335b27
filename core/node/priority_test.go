package node

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

func TestOutputIsBulkAndVotesAndLeasesAreUrgent(t *testing.T) {
	raft := func(kind raftpb.MessageType) *wire.Envelope {
		data, err := proto.Marshal(&raftpb.Message{Type: kind.Enum(), Term: new(uint64(5)), To: new(uint64(6))})
		if err != nil {
			t.Fatal(err)
		}
		return &wire.Envelope{Body: &wire.Envelope_Raft{Raft: data}}
	}
	output := func(size int) *wire.Envelope {
		return &wire.Envelope{Body: &wire.Envelope_OutputChunk{OutputChunk: &wire.OutputChunk{Data: make([]byte, size)}}}
	}
	lease := func(given *wire.LeaseGiven) *wire.Envelope {
		return &wire.Envelope{Body: &wire.Envelope_LeaseGiven{LeaseGiven: given}}
	}
	for _, c := range []struct {
		name         string
		envelope     *wire.Envelope
		bulk, urgent bool
	}{
		{"a line of output", output(80), false, false},
		{"much output", output(32 << 10), true, false},
		{"entries", raft(raftpb.MsgApp), false, false},
		{"a vote", raft(raftpb.MsgVoteResp), false, true},
		{"a heartbeat", raft(raftpb.MsgHeartbeat), false, true},
		{"a renewal", &wire.Envelope{Body: &wire.Envelope_LeaseAsk{}}, false, true},
		{"the lease of a lock", lease(&wire.LeaseGiven{Locks: [][]byte{{1}}}), false, true},
		{"the lease of a task", lease(&wire.LeaseGiven{Fences: []uint64{1}}), false, false},
	} {
		var f SendFrame
		classify(&f, c.envelope)
		if f.Bulk != c.bulk || f.Urgent != c.urgent {
			t.Errorf("%s: bulk %v and urgent %v, want %v and %v", c.name, f.Bulk, f.Urgent, c.bulk, c.urgent)
		}
	}
}

func TestOnlyCopiesOfALargeReportShareAnID(t *testing.T) {
	var ids []uint64
	for _, fence := range []uint64{7, 7, 8} {
		var f SendFrame
		done := &wire.Done{Fence: fence, Result: &wire.Result{StdoutTail: make([]byte, 4<<10)}}
		classify(&f, &wire.Envelope{Body: &wire.Envelope_Done{Done: done}})
		ids = append(ids, f.ID)
	}
	if ids[0] != ids[1] || ids[0] == ids[2] {
		t.Errorf("a report, its copy and another have the IDs %v", ids)
	}
}
